/** What the operating system says of a disk's errors: the engine, like the kernel module, only says what it does about them. */
import os from 'node:os';
import { getSystemErrorMap } from 'node:util';
import { errorText } from '../../program/system-error';
import { Errno, type ErrnoCode, type Log, type LogLevel } from '../../engine/ports';

/** Milliseconds for which the same error of one disk is not told again. */
const QUIET = 10_000;

export class DiskErrorLog {
  private readonly told = new Map<string, number>();

  constructor(private readonly log: Log) {}

  /** `offset` is undefined for what concerns the whole disk. */
  failed(path: string, operation: string, offset: number | undefined, error: ErrnoCode): void {
    // The disk cannot do that at all, which whoever asked for it knows how to take.
    if (error !== Errno.EOPNOTSUPP) this.tell('error', path, operation, offset, error, '');
  }
  wasCut(path: string, from: number, to: number): void {
    this.log.write(
      'error',
      `disk ${path}: the file was shortened from ${from} to ${to} bytes, so all I/O on it fails`,
    );
  }
  waitsForRoom(path: string): void {
    this.log.write(
      'error',
      `disk ${path}: its file system is full (ENOSPC). Writes wait until there is room.`,
    );
  }
  zeroedInstead(path: string, operation: string, offset: number, error: ErrnoCode): void {
    this.tell('warning', path, operation, offset, error, '; the range is filled with zeros instead');
  }

  private tell(
    level: LogLevel,
    path: string,
    operation: string,
    offset: number | undefined,
    error: ErrnoCode,
    ending: string,
  ): void {
    const name =
      Object.entries(os.constants.errno).find(([, value]) => value === error)?.[0] ?? `errno ${error}`;
    const words = getSystemErrorMap().get(-error)?.[1] ?? 'system error';
    const what = `${level} ${path} ${operation} ${name}`;
    const now = performance.now();
    if (now - (this.told.get(what) ?? -Infinity) < QUIET) return;
    this.told.set(what, now);
    const text = errorText(Object.assign(new Error(words), { code: name }));
    const place = offset === undefined ? '' : ` at byte ${offset}`;
    this.log.write(level, `disk ${path}: ${operation}${place} failed: ${text} (${name})${ending}`);
  }
}

/** Who opens and closes a file, through fanotify(7). Unlike inotify it names the process; it cannot delay or refuse the open of a device. */
import fs from 'node:fs';
import { cFunction } from './libc';
import { watchDescriptor } from './watch-descriptor';

const [FAN_CLOEXEC, FAN_NONBLOCK, FAN_REPORT_FID] = [0x1, 0x2, 0x200];
const [FAN_CLOSE_WRITE, FAN_CLOSE_NOWRITE, FAN_OPEN] = [0x8, 0x10, 0x20];
const FAN_MARK_ADD = 0x1;
const [AT_FDCWD, AT_HANDLE_FID] = [-100, 0x200];
/** Offsets in an event, and of the struct file_handle that follows it. */
const Event = { MASK: 8, PID: 20, HANDLE: 36 } as const;
const [HANDLE_HEADER, LONGEST_HANDLE] = [8, 128];

const init = cFunction<[number, number]>('int fanotify_init(unsigned int, unsigned int)');
const mark = cFunction<[number, number, number, number, string]>(
  'int fanotify_mark(int, unsigned int, uint64_t, int, const char *)',
);
const nameToHandle = cFunction<[number, string, Buffer, Int32Array, number]>(
  'int name_to_handle_at(int, const char *, void *, void *, int)',
);
const read = cFunction<[number, Buffer, number]>('intptr_t read(int, void *, size_t)');

/** Several things that one process did may come as one event. */
export interface OpenEvent {
  readonly pid: number;
  readonly opened: boolean;
  readonly closed: 'writer' | 'reader' | undefined;
}

const keyOf = (bytes: Buffer, at: number): string =>
  bytes.toString('hex', at, at + HANDLE_HEADER + bytes.readUInt32LE(at));

function handleOf(file: string): string | undefined {
  for (const flags of [AT_HANDLE_FID, 0]) {
    const handle = Buffer.alloc(HANDLE_HEADER + LONGEST_HANDLE);
    handle.writeUInt32LE(LONGEST_HANDLE);
    if (nameToHandle(AT_FDCWD, file, handle, new Int32Array(1), flags) === 0) return keyOf(handle, 0);
  }
  return undefined;
}

/** For files of one file system. Where the kernel or that file system lacks fanotify, no event comes. */
export class OpenEvents {
  private readonly fd = init(FAN_CLOEXEC | FAN_NONBLOCK | FAN_REPORT_FID, fs.constants.O_RDONLY);
  private readonly listeners = new Map<string, (event: OpenEvent) => void>();
  private readonly bytes = Buffer.alloc(8192);

  constructor() {
    if (this.fd >= 0) watchDescriptor(this.fd, () => this.take()).keepAlive(false);
  }

  /** Returns the function that ends it. */
  watch(file: string, listener: (event: OpenEvent) => void): () => void {
    const key = handleOf(file);
    const mask = FAN_OPEN | FAN_CLOSE_WRITE | FAN_CLOSE_NOWRITE;
    if (key === undefined || mark(this.fd, FAN_MARK_ADD, mask, AT_FDCWD, file) < 0) return () => undefined;
    this.listeners.set(key, listener);
    return () => void this.listeners.delete(key);
  }

  private take(): void {
    const { bytes } = this;
    const end = read(this.fd, bytes, bytes.length);
    for (let at = 0; at < end; at += bytes.readUInt32LE(at)) {
      // The event that tells of an overflow has no handle.
      if (bytes.readUInt32LE(at) <= Event.HANDLE) continue;
      const mask = bytes.readUInt32LE(at + Event.MASK);
      const reader = (mask & FAN_CLOSE_NOWRITE) === 0 ? undefined : 'reader';
      this.listeners.get(keyOf(bytes, at + Event.HANDLE))?.({
        pid: bytes.readInt32LE(at + Event.PID),
        opened: (mask & FAN_OPEN) !== 0,
        closed: (mask & FAN_CLOSE_WRITE) === 0 ? reader : 'writer',
      });
    }
  }
}

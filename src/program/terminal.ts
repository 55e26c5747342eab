/** Terminals, as far as a command needs them before Node's stream layer would be worth its time. */
import fs from 'node:fs';
import { errorCode } from './system-error';

/** Memory devices (major 1), such as /dev/null; asking Node about those would load its stream layer for nothing. */
const MEMORY_DEVICES = 1;
const PAUSE_MS = 20;
const NEWLINE = 0x0a;

export function isTerminal(descriptor: number): boolean {
  try {
    const stat = fs.fstatSync(descriptor);
    if (!stat.isCharacterDevice() || Math.floor(stat.rdev / 256) === MEMORY_DEVICES) return false;
    return (require('node:tty') as typeof import('node:tty')).isatty(descriptor);
  } catch {
    return false;
  }
}

/**
 * One line typed at a terminal, without its newline, as a byte string; what there is of it when the terminal goes, or
 * `isAsked` says no.
 */
export function readTypedLine(descriptor: number, isAsked: () => boolean = () => true): string {
  const byte = new Uint8Array(1);
  let line = '';
  while (isAsked()) {
    try {
      if (fs.readSync(descriptor, byte) === 0 || byte[0] === NEWLINE) break;
      line += String.fromCharCode(byte[0] ?? 0);
    } catch (error) {
      if (errorCode(error) !== 'EAGAIN') break;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PAUSE_MS);
    }
  }
  return line;
}

/**
 * The lock for a file system that has no flock(2): an abstract unix socket, named after the file. It is weaker, because
 * other network namespaces do not see it.
 */
import fs from 'node:fs';
import net from 'node:net';
import { errorCode } from '../program/system-error';

export interface NameLock {
  release(): Promise<void>;
}

export const hostLockName = ({ dev, ino, uid }: fs.Stats): string => `udrbd/${uid}/${dev}/${ino}`;
export const diskLockName = ({ dev, ino }: fs.Stats): string => `udrbd-disk/file ${dev}:${ino}`;

/** Undefined if another process has it. */
export function takeNameLock(name: string): Promise<NameLock | undefined> {
  const server = net.createServer((connection) => connection.destroy());
  return new Promise((resolve, reject) => {
    server.once('error', (error) => (errorCode(error) === 'EADDRINUSE' ? resolve(undefined) : reject(error)));
    server.listen(`\0${name}`, () => {
      server.unref();
      resolve({ release: () => new Promise((done) => server.close(() => done())) });
    });
  });
}

export const isNameLocked = (name: string): boolean =>
  fs
    .readFileSync('/proc/self/net/unix', 'latin1')
    .split('\n')
    .some((line) => line.replace(/@+$/, '').endsWith(` @${name}`));

/**
 * The locks of release 0.1.0: abstract unix sockets with a name for the run directory or the disk. Its daemons know no
 * others, so ours take them as well, and where the name is taken look who has it. Nobody is kept out by them alone: such
 * a name is free for any user of the machine, and unknown in other network namespaces.
 */
import fs from 'node:fs';
import net from 'node:net';
import { errorCode } from '../program/system-error';
import { UNIX_PATH_BYTES, unixAddress } from '../../system/socket-address';
import { connect, openSocket, prepared } from '../../system/sockets';

export interface FormerLock {
  release(): Promise<void>;
}

export const formerHostName = ({ dev, ino, uid }: fs.Stats): string => `udrbd/${uid}/${dev}/${ino}`;
export const formerDiskName = ({ dev, ino }: fs.Stats): string => `udrbd-disk/file ${dev}:${ino}`;

/** 'held': by a daemon. Undefined: somebody else has the name, who does not matter. */
export function takeFormerLock(name: string): Promise<FormerLock | 'held' | undefined> {
  const server = net.createServer((connection) => connection.destroy());
  return new Promise((resolve, reject) => {
    server.once('error', (error) => {
      if (errorCode(error) !== 'EADDRINUSE') reject(error);
      else resolve(isHeldByDaemon(name) ? 'held' : undefined);
    });
    server.listen(`\0${name}`, () => {
      server.unref();
      resolve({ release: () => new Promise((done) => server.close(() => done())) });
    });
  });
}

function readText(file: string): string {
  try {
    return fs.readFileSync(file, 'latin1');
  } catch {
    return '';
  }
}

/** The column Flags of a socket that listens. */
const LISTENS = '00010000';

/** The inode of a listening abstract socket, from the text of /proc/PID/net/unix. */
function inodeOf(name: string, sockets: string): string | undefined {
  // Hardly ever there, and a daemon with many devices has a long list.
  if (!sockets.includes(` @${name}`)) return undefined;
  // Connections to it have the same name.
  const listening = sockets.split('\n').filter((candidate) => candidate.split(' ')[3] === LISTENS);
  const line = listening.find((candidate) => name === candidate.split(' @')[1]?.replace(/@+$/, ''));
  return line?.trim().split(/\s+/)[6];
}

function hasOpen(pid: string, socket: string): boolean {
  try {
    const folder = `/proc/${pid}/fd`;
    return fs.readdirSync(folder).some((fd) => {
      try {
        return fs.readlinkSync(`${folder}/${fd}`) === socket;
      } catch {
        return false;
      }
    });
  } catch {
    return false;
  }
}

/** Quicker than the list of all sockets. Node's releases differ in whether they pad an abstract name with zeros. */
const isFree = (name: string): boolean =>
  [`\0${name}`, `\0${name}`.padEnd(UNIX_PATH_BYTES, '\0')].every((spelling) => {
    try {
      fs.closeSync(prepared(openSocket('unix'), (fd) => connect(fd, unixAddress(spelling))));
      return false;
    } catch (error) {
      return errorCode(error) === 'ECONNREFUSED';
    }
  });

/** Root's and our own processes are believed. */
function isTrusted(pid: string): boolean {
  const uid = fs.statSync(`/proc/${pid}`, { throwIfNoEntry: false })?.uid;
  return uid === 0 || uid === process.geteuid?.();
}

/**
 * Whether a process of ours or of root listens there. `pid`: who is known to be the daemon, which may be in another
 * network namespace.
 */
export function isHeldByDaemon(name: string, pid?: number): boolean {
  if (pid === undefined && isFree(name)) return false;
  const inode = inodeOf(name, readText(`/proc/${pid ?? 'self'}/net/unix`));
  if (inode === undefined) return false;
  const candidates = pid === undefined ? fs.readdirSync('/proc') : [String(pid)];
  const socket = `socket:[${inode}]`;
  return candidates.some((holder) => /^\d+$/.test(holder) && isTrusted(holder) && hasOpen(holder, socket));
}

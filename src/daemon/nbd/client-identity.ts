/** Who is at the other end of a connection, for messages about who holds a device open. */
import fs from 'node:fs';
import { type Socket } from 'node:net';
import { type OpenerIdentity } from '../../engine/application-io';
import { findProgram, runProgram } from '../block-device/run-program';
import { hasReserve } from '../process/descriptor-limit';
import { descriptorOf } from '../network/socket-handle';

/** The process at the other end of a unix socket, from what `ss -xpnH` prints; `inode` is that of our end. */
export function processBehind(inode: string, sockets: string): OpenerIdentity | undefined {
  // ... LOCAL-PATH INODE PEER-PATH PEER-INODE users:(("COMMAND",pid=N,fd=N))
  const ends = sockets
    .split('\n')
    .map((line) => / (\d+) +\S+ +(\d+)(?: +users:\(\("(.*?)",pid=(\d+).*)? *$/.exec(line));
  const peer = ends.find((end) => end?.[1] === inode)?.[2];
  const [, , , command, pid] = ends.find((end) => end?.[1] === peer) ?? [];
  return command === undefined ? undefined : { command, pid: Number(pid) };
}

/** One look at a time: who comes meanwhile is in the next one. */
let looking: Promise<string> | undefined;
let next: Promise<string> | undefined;
function sockets(): Promise<string> {
  const look = (): Promise<string> => runProgram('ss', ['-xpnH']).catch(() => '');
  if (looking === undefined) {
    looking = look().finally(() => (looking = undefined));
    return looking;
  }
  next ??= looking.then(() => {
    next = undefined;
    looking = look().finally(() => (looking = undefined));
    return looking;
  });
  return next;
}

/** Known at once for a network client. A local one is `nbd` until it has been looked up, which needs ss(8) and descriptors to spare. */
export function identityOf(socket: Socket): OpenerIdentity {
  if (socket.remoteAddress !== undefined)
    return { command: `nbd client ${socket.remoteAddress}:${socket.remotePort}`, pid: 0 };
  const identity = { command: 'nbd', pid: 0 };
  const inode = inodeOf(descriptorOf(socket));
  if (inode !== undefined && hasReserve() && findProgram('ss') !== undefined)
    void sockets().then((text) => Object.assign(identity, processBehind(inode, text)));
  return identity;
}
function inodeOf(fd: number): string | undefined {
  try {
    return /^socket:\[(\d+)\]$/.exec(fs.readlinkSync(`/proc/self/fd/${fd}`))?.[1];
  } catch {
    return undefined;
  }
}

/**
 * The device of another resource as a disk (stacked resources) where the daemon makes no block devices: reached through its
 * NBD socket. The socket blocks, so commands read and write as they do with files.
 */
import fs from 'node:fs';
import { MACHINE_RUN_DIRECTORY } from '../control/channel/minor-lock';
import { runDirectoryPath } from '../control/channel/run-directory';
import { errorCode } from '../control/program/system-error';
import { unixAddress } from '../system/socket-address';
import { connect, openSocket, prepared } from '../system/sockets';
import { type BlockStore } from './block-store';
import { refuse } from './tool';

const OPTION_MAGIC = 0x49484156454f5054n; // IHAVEOPT
const REQUEST_MAGIC = 0x25609513;
const REPLY_MAGIC = 0x67446698;
const EXPORT_NAME = 1;
/** Fixed newstyle, and no zeros behind the answer. */
const CLIENT_FLAGS = 3;
const GREETING_BYTES = 18;
const EXPORT_BYTES = 10;
const Command = { READ: 0, WRITE: 1, DISCONNECT: 2, FLUSH: 3 } as const;
const PIECE = 1 << 20;
const SECTOR = 512;

/** The socket of /dev/drbdN where the daemon exports it. A host that is not the whole machine has no say over /dev. */
function exportOf(deviceName: string, env: NodeJS.ProcessEnv): string | undefined {
  const minor = /^\/dev\/drbd(\d{1,7})$/.exec(deviceName)?.[1];
  if (minor === undefined) return undefined;
  const directory = runDirectoryPath(env);
  if (directory === MACHINE_RUN_DIRECTORY && fs.existsSync(deviceName)) return undefined;
  const socket = `${directory}/drbd${minor}.sock`;
  return fs.existsSync(socket) ? socket : undefined;
}

function transfer(length: number, part: (done: number) => number): void {
  for (let done = 0; done < length;) {
    try {
      const count = part(done);
      if (count === 0) throw new Error('the daemon has closed the connection');
      done += count;
    } catch (error) {
      if (errorCode(error) !== 'EINTR') throw error;
    }
  }
}
const send = (fd: number, bytes: Uint8Array): void =>
  transfer(bytes.length, (done) => fs.writeSync(fd, bytes, done));
const receive = (fd: number, target: Uint8Array): void =>
  transfer(target.length, (done) => fs.readSync(fd, target, done, target.length - done, null));

class ExportedStore implements BlockStore {
  readonly isBlockDevice = true;
  readonly isPlainFile = false;
  readonly sectorSize = SECTOR;
  private open = true;

  constructor(
    private readonly fd: number,
    readonly size: number,
  ) {}

  private send(command: number, offset: number, length: number, data?: Uint8Array): void {
    const header = Buffer.alloc(28);
    header.writeUInt32BE(REQUEST_MAGIC, 0);
    header.writeUInt16BE(command, 6);
    header.writeBigUInt64BE(BigInt(offset), 16);
    header.writeUInt32BE(length, 24);
    send(this.fd, data === undefined ? header : Buffer.concat([header, data]));
  }

  private request(command: number, offset: number, length: number, data?: Uint8Array): void {
    this.send(command, offset, length, data);
    const reply = Buffer.alloc(16);
    receive(this.fd, reply);
    const error = reply.readUInt32BE(4);
    if (reply.readUInt32BE(0) !== REPLY_MAGIC) throw new Error('the daemon answers something else');
    if (error === 0) return;
    throw new Error(`the device below refuses it (error ${error})`);
  }

  read(target: Uint8Array, offset: number): number {
    const length = Math.min(target.length, Math.max(0, this.size - offset));
    for (let at = 0; at < length; at += PIECE) {
      const part = target.subarray(at, Math.min(length, at + PIECE));
      this.request(Command.READ, offset + at, part.length);
      receive(this.fd, part);
    }
    return length;
  }

  write(bytes: Uint8Array, offset: number): number {
    for (let at = 0; at < bytes.length; at += PIECE) {
      const part = bytes.subarray(at, at + PIECE);
      this.request(Command.WRITE, offset + at, part.length, part);
    }
    return bytes.length;
  }

  zeroOut(): boolean {
    return false;
  }

  punchHole(): boolean {
    return false;
  }

  flush(): void {
    this.request(Command.FLUSH, 0, 0);
  }

  close(): void {
    if (!this.open) return;
    this.open = false;
    this.send(Command.DISCONNECT, 0, 0);
    fs.closeSync(this.fd);
  }
}

function chooseExport(fd: number): BlockStore {
  const answer = Buffer.alloc(20);
  answer.writeUInt32BE(CLIENT_FLAGS, 0);
  answer.writeBigUInt64BE(OPTION_MAGIC, 4);
  answer.writeUInt32BE(EXPORT_NAME, 12);
  send(fd, answer);
  const about = Buffer.alloc(EXPORT_BYTES);
  receive(fd, about);
  return new ExportedStore(fd, Number(about.readBigUInt64BE(0)));
}

/** Undefined: nobody listens any more. */
function greeted(file: string): number | undefined {
  const socket = openSocket('unix', 'blocking');
  try {
    return prepared(socket, (fd) => {
      connect(fd, unixAddress(file));
      receive(fd, Buffer.alloc(GREETING_BYTES));
    });
  } catch {
    return undefined;
  }
}

/** Connects to the device; undefined: it is to be opened as a file. */
export function exportedStore(deviceName: string, env: NodeJS.ProcessEnv): BlockStore | undefined {
  const file = exportOf(deviceName, env);
  const fd = file === undefined ? undefined : greeted(file);
  if (fd === undefined) return undefined;
  try {
    return chooseExport(fd);
  } catch {
    fs.closeSync(fd);
    const why = 'its resource has no data here, or is Primary on another host';
    return refuse(20, `open(${deviceName}) failed: ${why}\n`);
  }
}

/**
 * The device of another resource as a disk (stacked resources) where the daemon makes no block devices: reached through its
 * NBD socket. The socket blocks, so commands read and write as they do with files.
 */
import fs from 'node:fs';
import { MACHINE_RUN_DIRECTORY } from '../host-files/minor-lock';
import * as nbd from '../channel/nbd-exchanges';
import { runDirectoryPath } from '../host-files/run-directory';
import { errorCode } from '../program/system-error';
import { unixAddress } from '../system/socket-address';
import { connect, openSocket, prepared } from '../system/sockets';
import { type BlockStore } from './block-store';
import { refuse } from './tool';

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

function run<Result>(fd: number, exchange: nbd.Exchange<Result>): Result {
  for (;;) {
    const step = exchange.next();
    if (step.done === true) return step.value;
    if ('send' in step.value) {
      const { send } = step.value;
      transfer(send.length, (done) => fs.writeSync(fd, send, done));
    } else {
      const { fill } = step.value;
      transfer(fill.length, (done) => fs.readSync(fd, fill, done, fill.length - done, null));
    }
  }
}

class ExportedStore implements BlockStore {
  readonly isBlockDevice = true;
  readonly isPlainFile = false;
  readonly sectorSize = SECTOR;
  private open = true;

  constructor(
    private readonly fd: number,
    readonly size: number,
  ) {}

  read(target: Uint8Array, offset: number): number {
    const length = Math.min(target.length, Math.max(0, this.size - offset));
    for (let at = 0; at < length; at += nbd.PIECE)
      run(this.fd, nbd.read(offset + at, target.subarray(at, Math.min(length, at + nbd.PIECE))));
    return length;
  }

  write(bytes: Uint8Array, offset: number): number {
    for (let at = 0; at < bytes.length; at += nbd.PIECE)
      run(this.fd, nbd.write(offset + at, bytes.subarray(at, at + nbd.PIECE)));
    return bytes.length;
  }

  zeroOut(): boolean {
    return false;
  }

  punchHole(): boolean {
    return false;
  }

  flush(): void {
    run(this.fd, nbd.flush());
  }

  close(): void {
    if (!this.open) return;
    this.open = false;
    run(this.fd, nbd.disconnect());
    fs.closeSync(this.fd);
  }
}

/** Undefined: nobody listens any more. */
function greeted(file: string): number | undefined {
  const socket = openSocket('unix', 'blocking');
  try {
    return prepared(socket, (fd) => {
      connect(fd, unixAddress(file));
      run(fd, nbd.greeting());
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
    return new ExportedStore(fd, run(fd, nbd.openExport()));
  } catch {
    fs.closeSync(fd);
    const why = 'its resource has no data here, or is Primary on another host';
    return refuse(20, `open(${deviceName}) failed: ${why}\n`);
  }
}

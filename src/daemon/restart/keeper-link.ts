/** The daemon's connection to its keeper (keeper-main.ts), which is started when there is first something to keep. */
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import { socketPath } from '../../control/channel/run-directory';
import { errorMessage } from '../../control/program/system-error';
import { type Log } from '../../engine/ports';
import { duplicate } from '../../system/descriptors';
import {
  becomesReadable,
  connectForMessages,
  listenForMessages,
  type Message,
  receiveMessage,
  sendMessage,
} from '../../system/message-socket';
import { bundleArguments } from './own-programs';

/** Milliseconds: for a keeper to answer, between tries to send, and before one that has ended is replaced. */
const [PATIENCE, RETRY, REPLACE] = [5_000, 10, 1_000];

export interface Kept {
  readonly descriptors: ReadonlyMap<string, number>;
  /** Milliseconds for which requests may still wait. */
  readonly left: number;
}

export class KeeperLink {
  private socket: number | undefined;
  private readonly names = new Set<string>();
  /** What the socket did not take, with copies of the descriptors. */
  private readonly unsent: Message[] = [];
  private retry: NodeJS.Timeout | undefined;
  private readonly file: string;

  /** `wait`: milliseconds that the keeper waits for the next daemon. `onLost`: everything has to be kept again. */
  constructor(
    private readonly directory: string,
    private readonly wait: number,
    private readonly log: Log,
    private readonly onLost: () => void,
  ) {
    this.file = socketPath(directory, 'keeper.sock');
  }

  /** Only with the lock of the run directory. Undefined if no keeper waits there. The caller closes the descriptors. */
  async adopt(): Promise<Kept | undefined> {
    let socket: number;
    try {
      socket = connectForMessages(this.file);
    } catch {
      return undefined;
    }
    const descriptors = new Map<string, number>();
    while (await becomesReadable(socket, PATIENCE)) {
      const message = receiveMessage(socket);
      if (message === undefined) break;
      const [verb, name = ''] = message.text.split(' ');
      if (message.fd !== undefined) descriptors.set(name, message.fd);
      if (verb !== 'left') continue;
      this.socket = socket;
      for (const kept of descriptors.keys()) this.names.add(kept);
      return { descriptors, left: Number(name) };
    }
    for (const fd of [socket, ...descriptors.values()]) fs.closeSync(fd);
    return undefined;
  }

  /** The caller keeps its own descriptor. */
  keep(name: string, fd: number): void {
    if (this.socket === undefined) this.start();
    this.names.add(name);
    this.send({ text: `keep ${name}`, fd });
  }
  /** Drops all whose names are not wanted. */
  keepOnly(isWanted: (name: string) => boolean): void {
    for (const name of this.names) if (!isWanted(name)) this.drop(name);
  }
  drop(name: string): void {
    if (this.names.delete(name)) this.send({ text: `drop ${name}` });
  }
  /** Everything is served again: after the next crash the wait begins anew. */
  serving(): void {
    this.send({ text: `wait ${this.wait}` });
  }

  private start(): void {
    try {
      fs.rmSync(this.file, { force: true });
      const listening = listenForMessages(this.file);
      this.socket = connectForMessages(this.file);
      const { socket } = this;
      const child = spawn(process.execPath, bundleArguments('udrbd-keeper'), {
        cwd: '/',
        detached: true,
        stdio: ['ignore', 'ignore', 'ignore', listening],
        env: { UDRBD_RUN_DIR: this.directory },
      });
      fs.closeSync(listening);
      for (const event of ['error', 'exit']) child.on(event, () => this.socket === socket && this.lost());
      child.unref();
      this.serving();
    } catch (error) {
      this.log.write(
        'warning',
        `drbdd cannot start udrbd-keeper, so open block devices would not survive a crash: ${errorMessage(error)}`,
      );
    }
  }
  private lost(): void {
    if (this.socket === undefined) return;
    this.log.write(
      'warning',
      'drbdd has lost udrbd-keeper, which holds block devices across a crash, and starts it again',
    );
    for (const fd of [this.socket, ...this.unsent.splice(0).flatMap((message) => message.fd ?? [])])
      fs.closeSync(fd);
    this.socket = undefined;
    this.names.clear();
    setTimeout(this.onLost, REPLACE).unref();
  }

  private send(message: Message): void {
    if (this.socket === undefined || (this.unsent.length === 0 && this.trySend(message))) return;
    this.unsent.push({ ...message, fd: message.fd && duplicate(message.fd) });
    this.retry ??= setTimeout(() => this.sendRest(), RETRY);
  }
  private sendRest(): void {
    this.retry = undefined;
    for (let first = this.unsent[0]; first !== undefined && this.trySend(first); first = this.unsent[0]) {
      const { fd } = this.unsent.shift() ?? {};
      if (fd !== undefined) fs.closeSync(fd);
    }
    if (this.unsent.length > 0) this.retry = setTimeout(() => this.sendRest(), RETRY);
  }
  /** False: later. */
  private trySend(message: Message): boolean {
    const result = sendMessage(this.socket ?? -1, message, 'now');
    if (result === -os.constants.errno.EAGAIN) return false;
    if (result < 0) this.lost();
    return true;
  }
}

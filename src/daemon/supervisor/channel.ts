/** One end of the connection between worker and supervisor: JSON messages, each with a descriptor at most. It never waits. */
import fs from 'node:fs';
import os from 'node:os';
import { errorMessage } from '../../program/system-error';
import { duplicate, memoryFile, readMemoryFile } from '../../system/descriptors';
import { LONGEST_MESSAGE, type Message, receiveNow, sendMessage } from '../../system/message-socket';
import { type DescriptorWatch, watchDescriptor } from '../../system/watch-descriptor';

/** Stands for a message that is too long, and travels in a file. */
const IN_FILE = 'file';
/** Milliseconds between tries to send. */
const RETRY = 2;
const { EAGAIN, ETOOMANYREFS = 109 } = os.constants.errno as Record<string, number>;

export class Channel<In, Out> {
  /** What the socket did not take, with copies of the descriptors. */
  private readonly unsent: Message[] = [];
  private retry: NodeJS.Timeout | undefined;
  private watch: DescriptorWatch | undefined;

  /** Takes over `fd`. `onMessage` gets a descriptor that is its own to close. */
  constructor(
    readonly fd: number,
    private readonly onMessage: (message: In, fd: number | undefined) => void,
    private readonly onEnd: () => void,
    /** A message for which it throws is dropped. */
    private readonly decode: (text: string) => In = JSON.parse,
  ) {
    this.watch = watchDescriptor(fd, () => this.receive());
  }

  /** Takes all that has come. */
  receive(): void {
    while (this.watch !== undefined) {
      const message = receiveNow(this.fd);
      if (message === 'none') return;
      if (message === undefined) {
        this.close();
        this.onEnd();
      } else if (message.text !== IN_FILE) this.take(() => message.text, message.fd);
      else if (message.fd !== undefined) {
        const file = message.fd;
        this.take(() => readMemoryFile(file), undefined);
        fs.closeSync(file);
      }
    }
  }
  private take(text: () => string, fd: number | undefined): void {
    let message: In;
    try {
      message = this.decode(text());
    } catch (error) {
      process.stderr.write(`udrbd-supervisor: a message is ignored: ${errorMessage(error)}\n`);
      if (fd !== undefined) fs.closeSync(fd);
      return;
    }
    this.onMessage(message, fd);
  }

  /** The caller keeps its descriptor. A message that has one is short. */
  send(message: Out, fd?: number): void {
    if (this.watch === undefined) return;
    const text = JSON.stringify(message);
    if (this.unsent.length === 0 && this.trySend({ text, fd })) return;
    try {
      this.unsent.push({ text, fd: fd === undefined ? undefined : duplicate(fd) });
    } catch (error) {
      process.stderr.write(`drbdd: a descriptor will not outlast a crash: ${errorMessage(error)}\n`);
    }
    this.retry ??= setTimeout(() => this.sendRest(), RETRY);
  }
  private sendRest(): void {
    this.retry = undefined;
    while (this.unsent[0] !== undefined && this.trySend(this.unsent[0])) this.forgetFirst();
    if (this.unsent.length > 0) this.retry = setTimeout(() => this.sendRest(), RETRY);
  }
  /** False: later. That the other end has gone is noticed by reading. */
  private trySend(message: Message): boolean {
    if (Buffer.byteLength(message.text) > LONGEST_MESSAGE) return this.trySendInFile(message.text);
    const errno = -sendMessage(this.fd, message, 'now');
    return errno !== EAGAIN && errno !== ETOOMANYREFS;
  }
  /** Descriptors or memory may be short for a while, which is no reason to end everybody's I/O. */
  private trySendInFile(text: string): boolean {
    let file: number;
    try {
      file = memoryFile(text);
    } catch {
      return false;
    }
    const isSent = this.trySend({ text: IN_FILE, fd: file });
    fs.closeSync(file);
    return isSent;
  }
  private forgetFirst(): void {
    const fd = this.unsent.shift()?.fd;
    if (fd !== undefined) fs.closeSync(fd);
  }

  /** The channel alone does not keep the process alive. */
  unref(): void {
    this.watch?.keepAlive(false);
  }
  close(): void {
    if (this.watch === undefined) return;
    this.watch.close();
    this.watch = undefined;
    clearTimeout(this.retry);
    while (this.unsent.length > 0) this.forgetFirst();
    fs.closeSync(this.fd);
  }
}

/** In a lab, `udrbd lab slow` and `udrbd lab cut` act between the proxies. They read the same files as the daemons. */
import fs from 'node:fs';
import net from 'node:net';
import { failureDirectory, proxyFailureSocket, readFailures } from '../../daemon/lab-failures/failure-files';
import { LabLink, type LinkUser } from '../../daemon/lab-failures/lab-link';
import { type Channel, type Receiver, type SocketChannel } from '../sockets/channel';

/** What is written waits until it would have arrived. While the link is cut nothing is heard, not even an end. */
class LabChannel implements Channel, Receiver, LinkUser {
  receiver: Receiver | undefined;
  private readonly waiting: { parts: readonly Buffer[]; done: (() => void) | undefined; due: number }[] = [];
  private timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly inner: SocketChannel,
    private readonly link: LabLink,
  ) {
    inner.receiver = this;
    link.join(this);
    this.onLinkChanged();
  }
  get remoteHost(): string {
    return this.inner.remoteHost;
  }
  onBytes(bytes: Buffer): void {
    this.receiver?.onBytes(bytes);
  }
  onClosed(reason: string): void {
    const { receiver } = this;
    this.close();
    receiver?.onClosed(reason);
  }
  onLinkChanged(): void {
    this.inner.setPaused(!this.link.receives);
    this.deliver();
  }

  write(parts: readonly Buffer[], done?: () => void): void {
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    const due = this.link.isSlow ? this.link.arrival(performance.now(), length) : 0;
    if (this.waiting.push({ parts, done, due }) === 1) this.deliver();
  }
  private deliver(): void {
    clearTimeout(this.timer);
    for (let next = this.waiting[0]; next !== undefined && this.link.sends; next = this.waiting[0]) {
      const wait = next.due - performance.now();
      if (wait > 0) {
        this.timer = setTimeout(() => this.deliver(), wait);
        return;
      }
      this.waiting.shift();
      this.inner.write(next.parts, next.done);
    }
  }
  close(): void {
    this.receiver = undefined;
    clearTimeout(this.timer);
    this.link.leave(this);
    this.inner.close();
  }
}

export class LabLinks {
  private readonly links = new Map<string, LabLink>();

  /** Each connection to the socket asks for a look at the files, and is closed when that is done. */
  private constructor(private readonly runDirectory: string) {
    const file = proxyFailureSocket(runDirectory);
    fs.rmSync(file, { force: true });
    const server = net.createServer((socket) => {
      this.look();
      socket.on('error', () => undefined).resume();
      socket.end();
    });
    server.listen(file).unref();
  }
  /** Undefined on every host that is not one of a lab. */
  static of(runDirectory: string): LabLinks | undefined {
    return fs.existsSync(failureDirectory(runDirectory)) ? new LabLinks(runDirectory) : undefined;
  }

  over(channel: SocketChannel, host: string): Channel {
    const link = this.links.get(host) ?? new LabLink();
    this.links.set(host, link);
    this.look();
    return new LabChannel(channel, link);
  }
  private look(): void {
    const { peers } = readFailures(this.runDirectory);
    for (const [host, link] of this.links) link.change(peers.get(host));
  }
}

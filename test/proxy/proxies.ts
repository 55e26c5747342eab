/** Real proxies on addresses of their own, and stand-ins for DRBD that make the two sockets as DRBD does. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { freeAddresses } from '../../src/lab/free-addresses';
import { ask } from '../../src/proxy/control/client';
import { addressText } from '../../src/proxy/sockets/address';
import { until } from '../until';

export const programs = path.resolve(__dirname, '../../bin');
export const [DRBD, INSIDE, OUTSIDE] = [7915, 7815, 7715];
const INITIAL = {
  data: Buffer.from('83740267fff20000', 'hex'),
  control: Buffer.from('83740267fff10000', 'hex'),
};
type Stream = keyof typeof INITIAL;

/** A socket and what it has got. */
export class End {
  private readonly chunks: Buffer[] = [];
  length = 0;
  isClosed = false;

  constructor(
    readonly socket: net.Socket,
    readonly isAccepted = false,
  ) {
    socket.on('data', (bytes: Buffer) => {
      this.chunks.push(bytes);
      this.length += bytes.length;
    });
    socket.on('error', () => undefined).on('close', () => (this.isClosed = true));
    socket.resume();
  }
  /** Removes the next `length` bytes. */
  async read(length: number): Promise<Buffer> {
    await until(
      () => `${length} bytes, of which ${this.length} came`,
      () => this.length >= length,
    );
    const all = Buffer.concat(this.chunks.splice(0));
    this.chunks.push(all.subarray(length));
    this.length -= length;
    return all.subarray(0, length);
  }
  closed(): Promise<void> {
    return until('the socket closes', () => this.isClosed);
  }
}

const isOpen = ({ socket }: End): boolean => !socket.destroyed && !socket.readableEnded;

/** A host with a proxy and a stand-in for DRBD. */
export class Site {
  readonly directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-proxy-'));
  log = '';
  private process: ChildProcess | undefined;
  private server: net.Server | undefined;
  private streams: Partial<Record<Stream, End>> = {};

  /** `shift` is added to its ports. */
  constructor(
    readonly host: string,
    readonly shift = 0,
  ) {}

  static async several(count: number): Promise<readonly Site[]> {
    return (await freeAddresses(count, DRBD)).map((host) => new Site(host));
  }
  get env(): NodeJS.ProcessEnv {
    return { ...process.env, UDRBD_RUN_DIR: this.directory };
  }
  async start(env: NodeJS.ProcessEnv = {}): Promise<void> {
    this.process = spawn(process.execPath, [path.join(programs, 'drbd-proxy')], {
      env: { ...this.env, ...env },
    });
    this.process.stderr?.on('data', (text: Buffer) => (this.log += text.toString()));
    await this.logs(/serves/);
  }
  async stop(): Promise<void> {
    this.stopDrbd();
    const { process: child } = this;
    if (child?.exitCode === null && child.kill()) await once(child, 'close');
    fs.rmSync(this.directory, { recursive: true });
  }
  logs(what: RegExp): Promise<void> {
    return until(
      () => `${what} in the log:\n${this.log}`,
      () => what.test(this.log),
    );
  }

  /** The output of a command; throws its error. */
  async ctl(command: string): Promise<string> {
    const reply = (await ask(this.directory, command)) ?? { error: `no proxy runs:\n${this.log}` };
    if ('error' in reply) throw new Error(reply.error);
    return reply.output;
  }
  async metric(name: string): Promise<number> {
    return Number(
      new RegExp(`^udrbd_proxy_${name}\\{.*\\} (.*)`, 'm').exec(await this.ctl('print statistics'))?.[1],
    );
  }
  /** The greatest resident size so far, in bytes. */
  get peakMemory(): number {
    return (
      1024 *
      Number(/VmHWM:\s*(\d+)/.exec(fs.readFileSync(`/proc/${this.process?.pid}/status`, 'latin1'))?.[1])
    );
  }
  /** The connection `r0`, anew. */
  async add(far: Site, options = ''): Promise<void> {
    const at = ({ host, shift }: Site, port: number): string => addressText({ host, port: port + shift });
    await this.ctl('del connection r0');
    this.log = '';
    const addresses = `${at(this, INSIDE)} ${at(far, OUTSIDE)} ${at(this, OUTSIDE)} ${at(this, DRBD)}`;
    await this.ctl(`add connection r0 ${addresses} ${options}`);
  }

  /** On accepting one stream it opens the other, unless it has that. */
  startDrbd(): void {
    this.stopDrbd();
    this.server = net.createServer((socket) => {
      const accepted = new End(socket, true);
      socket.once('data', (first: Buffer) => {
        const isData = first.subarray(0, 8).equals(INITIAL.data);
        void accepted.read(8);
        this.streams[isData ? 'data' : 'control'] = accepted;
        this.openStream(isData ? 'control' : 'data', accepted);
      });
    });
    this.server.listen(DRBD + this.shift, this.host);
  }
  private openStream(name: Stream, after: End): void {
    const held = this.streams[name];
    if (after.isClosed) return;
    if (held?.isClosed === false && !held.isAccepted) {
      // An attempt that the proxy has refused may not have failed here yet.
      if (held.socket.connecting || held.socket.destroyed)
        held.socket.once('close', (failed) => failed && this.openStream(name, after));
      return;
    }
    const opened = new End(
      net.connect({ host: this.host, port: INSIDE + this.shift, localAddress: this.host }),
    );
    opened.socket.write(INITIAL[name]);
    this.streams[name] = opened;
  }
  stopDrbd(): void {
    this.server?.close();
    for (const { socket } of Object.values(this.streams)) socket.destroy();
    this.streams = {};
  }
  async connected(): Promise<Record<Stream, End>> {
    await until(
      () => `a connection:\n${this.log}`,
      async () => /^r0 +Connected/m.test(await this.ctl('show')) && Object.values(this.streams).every(isOpen),
    );
    const { data, control } = this.streams;
    if (data === undefined || control === undefined) throw new Error('the stand-in has no streams');
    return { data, control };
  }
}

export type Streams = Record<Stream, End>;

/** A fresh connection between the two, and the streams of both stand-ins. */
export async function connect(one: Site, other: Site, options = ''): Promise<readonly [Streams, Streams]> {
  for (const site of [one, other]) await site.ctl('del connection r0');
  for (const site of [one, other]) site.startDrbd();
  await one.add(other, options);
  await other.add(one, options);
  return [await one.connected(), await other.connected()];
}

/** Text that shrinks to about a third. */
export function prose(length: number): Buffer {
  const text = fs.readFileSync(path.resolve(__dirname, '../../docs/drbd/wire-protocol.md'));
  const bytes = Buffer.alloc(length, text);
  // Else every block would be a few repetitions.
  for (let at = 0, seed = 1; at < length; at += 24) bytes[at] = (seed = (seed * 48271) % 0x7fffffff) & 0xff;
  return bytes;
}

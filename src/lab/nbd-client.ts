/** NBD on one of Node's sockets: enough to fill a device, read it back and change a little. */
import net from 'node:net';
import * as nbd from '../channel/nbd-exchanges';

export { PIECE } from '../channel/nbd-exchanges';

/** Bytes as they come, taken in portions. */
class Incoming {
  private chunks: Buffer[] = [];
  private held = 0;
  private wanted: { length: number; resolve(bytes: Buffer): void; reject(error: Error): void } | undefined;
  private failure: Error | undefined;

  constructor(socket: net.Socket) {
    socket.on('data', (chunk: Buffer) => {
      this.chunks.push(chunk);
      this.held += chunk.length;
      this.deliver();
    });
    const fail = (error: Error): void => {
      this.failure ??= error;
      this.wanted?.reject(this.failure);
      this.wanted = undefined;
    };
    socket.on('error', fail);
    socket.on('close', () => fail(new Error('the NBD server closed the connection')));
  }
  take(length: number): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      if (this.failure !== undefined && this.held < length) reject(this.failure);
      else {
        this.wanted = { length, resolve, reject };
        this.deliver();
      }
    });
  }
  private deliver(): void {
    const { wanted } = this;
    if (wanted === undefined || this.held < wanted.length) return;
    const all = Buffer.concat(this.chunks);
    this.wanted = undefined;
    this.chunks = all.length > wanted.length ? [all.subarray(wanted.length)] : [];
    this.held = all.length - wanted.length;
    wanted.resolve(all.subarray(0, wanted.length));
  }
}

async function run<Result>(
  socket: net.Socket,
  incoming: Incoming,
  exchange: nbd.Exchange<Result>,
): Promise<Result> {
  for (;;) {
    const step = exchange.next();
    if (step.done === true) return step.value;
    if ('send' in step.value) socket.write(step.value.send);
    else step.value.fill.set(await incoming.take(step.value.fill.length));
  }
}

export class NbdClient {
  private constructor(
    private readonly socket: net.Socket,
    private readonly incoming: Incoming,
    /** Bytes. */
    readonly size: number,
  ) {}

  /** Opens the default export of a unix socket. Throws with the server's reason if it refuses. */
  static async open(path: string): Promise<NbdClient> {
    const socket = net.connect(path);
    const incoming = new Incoming(socket);
    try {
      await run(socket, incoming, nbd.greeting());
      return new NbdClient(socket, incoming, await run(socket, incoming, nbd.openExport()));
    } catch (error) {
      socket.destroy();
      throw error;
    }
  }
  private run(exchange: nbd.Exchange): Promise<void> {
    return run(this.socket, this.incoming, exchange);
  }
  async read(offset: number, length: number): Promise<Buffer> {
    const bytes = Buffer.alloc(length);
    await this.run(nbd.read(offset, bytes));
    return bytes;
  }
  write(offset: number, data: Uint8Array): Promise<void> {
    return this.run(nbd.write(offset, data));
  }
  /** As if this program were killed. */
  abandon(): void {
    this.socket.destroy();
  }
  flush(): Promise<void> {
    return this.run(nbd.flush());
  }
  /** The server closes the device before it closes the connection: afterwards the device is not open any more. */
  async close(): Promise<void> {
    if (this.socket.destroyed) return;
    const closed = new Promise((resolve) => this.socket.once('close', resolve));
    await this.run(nbd.disconnect());
    await closed;
  }
}

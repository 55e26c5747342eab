/**
 * The application on a Primary: many writes in flight, mostly rare flushes, and reads of what it wrote earlier. While it runs, a
 * block may change only by its own writes, flushed or not.
 */
import { NbdClient } from '../../src/lab/nbd-client';
import { type RandomStream } from '../../src/simulation/world/random-stream';
import { pause } from '../until';
import { BLOCK_BYTES, bytesOf, holds, versionIn, WINDOW, type WrittenBlocks } from './written-blocks';

/** That a flush follows a burst of writes; one is drawn for each run of the application. */
const FLUSH_CHANCES = [0.5, 0.02, 0.002, 0.002];
/** Milliseconds. A burst that took longer has probably met a fault. */
const SLOW_BURST = 100;

export class Application {
  /** One for each block of a burst, since a client has one request at a time. */
  private readonly writers: NbdClient[] = [];
  private readonly clients: NbdClient[] = [];
  private readonly seen = new Map<number, { readonly version: number; readonly by: 'read' | 'wrote' }>();
  private readonly unflushed = new Map<number, number>();

  /** `complain` is told of wrong data. */
  constructor(
    private readonly socket: string,
    private readonly blocks: WrittenBlocks,
    private readonly random: RandomStream,
    private readonly complain: (what: string) => void,
  ) {}

  /** Rejects at the first I/O error. It ends without a flush. */
  async run(isOn: () => boolean): Promise<void> {
    const { blocks, random } = this;
    const reader = await this.connect();
    while (this.writers.length < WINDOW) this.writers.push(await this.connect());
    await this.readAll(reader);
    const flushChance = random.pick(FLUSH_CHANCES);
    while (isOn()) {
      const first = blocks.window();
      await Promise.all([this.burst(first), this.read(reader, blocks.earlierWindow(random), WINDOW)]);
      if (random.chance(flushChance)) await this.flush(random.pick(this.writers));
      await pause(random.below(20));
    }
    await this.readAll(reader);
    await Promise.all(this.clients.map((client) => client.close()));
  }
  /** As if it were killed. */
  abandon(): void {
    for (const client of this.clients) client.abandon();
  }

  private async connect(): Promise<NbdClient> {
    const client = await NbdClient.open(this.socket);
    this.clients.push(client);
    return client;
  }
  private async burst(first: number): Promise<void> {
    const began = performance.now();
    await Promise.all(this.writers.map((writer, index) => this.write(writer, first + index)));
    if (performance.now() - began > SLOW_BURST) this.blocks.moveWindow();
  }
  private async write(writer: NbdClient, block: number): Promise<void> {
    const version = this.blocks.nextVersion();
    await writer.write(block * BLOCK_BYTES, bytesOf(block, version));
    this.blocks.writes++;
    this.seen.set(block, { version, by: 'wrote' });
    this.unflushed.set(block, version);
  }
  /** The server promises that a flush covers the completed writes of all connections. */
  private async flush(writer: NbdClient): Promise<void> {
    await writer.flush();
    this.blocks.noteFlushed(this.unflushed);
    this.unflushed.clear();
  }
  private async readAll(reader: NbdClient): Promise<void> {
    const check = this.blocks.checker();
    const wrong = check(await this.read(reader, 0, this.blocks.count));
    if (wrong !== undefined) this.complain(wrong);
  }
  /** None of these blocks is being written. */
  private async read(reader: NbdClient, first: number, count: number): Promise<Buffer> {
    const all = await reader.read(first * BLOCK_BYTES, count * BLOCK_BYTES);
    for (let block = first; block < first + count; block++) {
      const bytes = all.subarray((block - first) * BLOCK_BYTES).subarray(0, BLOCK_BYTES);
      const [before, version] = [this.seen.get(block), versionIn(bytes)];
      if (before !== undefined && !holds(bytes, block, before.version))
        this.complain(
          `block ${block} holds version ${version} or parts of it, after it ${before.by} ${before.version}`,
        );
      this.seen.set(block, { version, by: 'read' });
    }
    this.blocks.reads += count;
    return all;
  }
}

/** An application on a mounted file system: it appends records, flushes each, and reads earlier ones from the device. */
import fs from 'node:fs';
import { type RandomStream } from '../../../src/simulation/world/random-stream';
import { pause } from '../../until';
import { BLOCK_BYTES, bytesOf } from '../written-blocks';

/** A file starts again from its beginning, in the next version, when it has this many. */
const RECORDS = 1024;

const recordOf = (index: number): Buffer => bytesOf(index % RECORDS, 1 + Math.floor(index / RECORDS));
const placeOf = (index: number): number => (index % RECORDS) * BLOCK_BYTES;

/** WebAssembly's memory is aligned, as direct I/O needs it. */
declare const WebAssembly: { Memory: new (size: { initial: number }) => { buffer: ArrayBuffer } };

export class RecordWriter {
  flushed = 0;
  /** The first I/O error or wrong record. */
  failure: string | undefined;
  /** Milliseconds. */
  longestWait = 0;
  private isOn = true;
  private readonly running: Promise<void>;
  private readonly page = Buffer.from(new WebAssembly.Memory({ initial: 1 }).buffer, 0, BLOCK_BYTES);

  constructor(
    private readonly file: string,
    private readonly random: RandomStream,
  ) {
    this.running = this.run().catch((error: unknown) => void (this.failure = `${file}: ${String(error)}`));
  }
  stop(): Promise<void> {
    this.isOn = false;
    return this.running;
  }
  /** After `stop`, with the file system mounted anew. */
  async lostRecords(): Promise<number[]> {
    const all = await fs.promises.readFile(this.file);
    const isLost = (index: number): boolean =>
      !recordOf(index).equals(all.subarray(placeOf(index), placeOf(index) + BLOCK_BYTES));
    return Array.from(
      { length: Math.min(this.flushed, RECORDS) },
      (_, back) => this.flushed - 1 - back,
    ).filter(isLost);
  }

  private async run(): Promise<void> {
    const writing = await fs.promises.open(this.file, 'w');
    const reading = await fs.promises.open(this.file, fs.constants.O_RDONLY | fs.constants.O_DIRECT);
    try {
      while (this.isOn) {
        const start = performance.now();
        await writing.write(recordOf(this.flushed), 0, BLOCK_BYTES, placeOf(this.flushed));
        await writing.sync();
        const earlier = this.flushed++ - this.random.below(Math.min(this.flushed, RECORDS));
        await reading.read(this.page, 0, BLOCK_BYTES, placeOf(earlier));
        if (!this.page.equals(recordOf(earlier))) throw new Error(`the flushed record ${earlier} is lost`);
        this.longestWait = Math.max(this.longestWait, performance.now() - start);
        await pause(this.random.below(60));
      }
    } finally {
      await Promise.all([writing.close(), reading.close()]);
    }
  }
}

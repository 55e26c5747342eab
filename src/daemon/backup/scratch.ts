/**
 * Where old blocks are kept. The files belong to a process of the command: a file system that hangs would keep the worker
 * from ending or reloading, if that had so much as a descriptor there.
 */
import { type ScratchCall } from '../../channel/backup-line';
import { type JobLine, type JobRequest } from '../../channel/job-line';
import { type Job } from '../jobs/job-server';

/** Writes are collected up to so many bytes, and for so many milliseconds. */
const [BATCH_BYTES, BATCH_AGE] = [1 << 20, 100];

/** Each block lies at its own offset, and the rest reads as zeros. Failures are rejections. */
export interface Scratch {
  write(offset: number, bytes: Uint8Array): Promise<void>;
  read(offset: number, into: Uint8Array): Promise<void>;
  /** Gives the space back, where the file system can. */
  forget(offset: number, length: number): void;
  /** Rejects if the page cache has lost a write, and a read may have given something else. */
  confirm(): Promise<void>;
}

type Call = (call: ScratchCall, payload?: readonly Uint8Array[]) => Promise<Buffer>;

class Batch {
  readonly written: Promise<void>;
  isSealed = false;
  private readonly ranges: [offset: number, length: number][] = [];
  private readonly payload: Uint8Array[] = [];
  private bytes = 0;
  private readonly timer = setTimeout(() => this.seal(), BATCH_AGE);
  private onSealed: () => void = () => undefined;

  constructor(call: Call) {
    this.written = new Promise<void>((resolve) => (this.onSealed = resolve)).then(
      async () => void (await call({ type: 'write', ranges: this.ranges }, this.payload)),
    );
  }
  add(offset: number, bytes: Uint8Array): Promise<void> {
    this.ranges.push([offset, bytes.length]);
    this.payload.push(bytes);
    if ((this.bytes += bytes.length) >= BATCH_BYTES) this.seal();
    return this.written;
  }
  private seal(): void {
    clearTimeout(this.timer);
    this.isSealed = true;
    this.onSealed();
  }
}

export class ScratchProcess implements Job {
  private readonly waiting = new Map<number, (result: Buffer | Error) => void>();
  private lastId = 0;
  private isOver = false;

  constructor(
    private readonly line: JobLine<object>,
    private readonly onEnd: () => void,
  ) {
    line.send({ type: 'ready' });
  }

  fileOf(volume: number): Scratch {
    const call: Call = (what, payload) => this.call(volume, what, payload);
    let batch: Batch | undefined;
    return {
      write: (offset, bytes) =>
        (batch = batch?.isSealed === false ? batch : new Batch(call)).add(offset, bytes),
      read: async (offset, into) => {
        const bytes = await call({ type: 'read', offset, length: into.length });
        if (bytes.length !== into.length) throw new Error('a read was cut short');
        into.set(bytes);
      },
      forget: (offset, length) => void call({ type: 'forget', offset, length }).catch(() => undefined),
      confirm: async () => void (await call({ type: 'confirm' })),
    };
  }
  take(request: JobRequest, payload: Buffer): boolean {
    if (request.type !== 'result') return false;
    this.waiting.get(request.id)?.(request.error === undefined ? payload : new Error(request.error));
    this.waiting.delete(request.id);
    return true;
  }
  end(_reason: string): void {
    this.isOver = true;
    this.line.destroy();
    this.onEnd();
    for (const answer of this.waiting.values()) answer(new Error('its process has ended'));
    this.waiting.clear();
  }

  private call(volume: number, call: ScratchCall, payload?: readonly Uint8Array[]): Promise<Buffer> {
    if (this.isOver) return Promise.reject(new Error('its process has ended'));
    const id = ++this.lastId;
    this.line.send({ ...call, id, volume }, payload);
    return new Promise((resolve, reject) =>
      this.waiting.set(id, (result) => (result instanceof Error ? reject(result) : resolve(result))),
    );
  }
}

/** One image on its way to one volume. Its first piece is zeroed first and written last: half a restore does not mount. */
import { socketPath } from '../../control/channel/run-directory';
import { type DeviceSnapshot } from '../../control/contract/snapshot';
import { SetupError } from '../setup-error';
import { roughSize } from '../sparse-files';
import { type Contents, contentsOf } from './contents';
import { type ImageSource } from './image-source';
import { NbdPipeline } from './nbd-pipeline';
import { PIECE, piecesOf, runsIn, Window } from './pieces';
import { Progress } from './progress';
import { SECTOR, type Subject } from './subject';

/** Bytes that are zeroed by one request. */
const LONGEST_ZEROING = 64 << 20;

export class VolumeRestore {
  private readonly name: string;
  private readonly capacity: number;
  private readonly contents: Contents;

  /** Throws if the image is not whole or does not fit, as far as that can be known now. */
  static async prepare(
    subject: Subject,
    device: DeviceSnapshot,
    source: ImageSource,
  ): Promise<VolumeRestore> {
    return new VolumeRestore(subject, device, source, await source.next(new Uint8Array(PIECE)));
  }
  private constructor(
    private readonly subject: Subject,
    private readonly device: DeviceSnapshot,
    private readonly source: ImageSource,
    private readonly head: Uint8Array,
  ) {
    this.name = `${subject.resource.name}/${device.volume}`;
    this.capacity = (device.statistics?.size ?? 0) * SECTOR;
    this.contents = contentsOf(head);
    const { packedAs, needs = 0 } = this.contents;
    if (packedAs !== undefined)
      throw new SetupError(`${source.name} is not a raw image: unpack it from ${packedAs} first`);
    const size = source.size ?? (head.length < PIECE ? head.length : undefined);
    if (size !== undefined) this.checkWhole(size);
    this.checkRoom(size ?? needs);
  }

  private checkWhole(size: number): void {
    const { name } = this.source;
    if (size === 0) throw new SetupError(`${name} is empty`);
    if (size % SECTOR !== 0)
      throw new SetupError(
        `${name} is an unfinished backup, or no image: its ${size} bytes are not whole sectors`,
      );
    const { needs = 0 } = this.contents;
    if (needs > size)
      throw new SetupError(`${name} is cut off: it has ${size} bytes, and its file system ${needs}`);
    const { 'block-size': blockSize = SECTOR } = this.device.options;
    if (size % blockSize !== 0)
      throw new SetupError(`${name} is not made of the ${blockSize}-byte blocks of ${this.name}`);
  }
  private checkRoom(size: number): void {
    if (size > this.capacity)
      throw new SetupError(
        `${this.name} is too small: it has ${this.capacity} bytes, and ${this.source.name} needs ${size}`,
      );
  }
  private async opened<Result>(use: (device: NbdPipeline) => Promise<Result>): Promise<Result> {
    const device = await NbdPipeline.open(
      socketPath(this.subject.directory, `drbd${this.device.minor}.sock`),
    );
    const result = await use(device);
    await device.close();
    return result;
  }

  async describe(): Promise<string> {
    const present = new Uint8Array(Math.min(PIECE, this.capacity));
    await this.opened((device) => device.read(0, present));
    const { name, size } = this.source;
    const now = `${this.name} (${roughSize(this.capacity)}, ${contentsOf(present).text})`;
    return `overwrite ${now} with ${name} (${size === undefined ? '' : `${roughSize(size)}, `}${this.contents.text})`;
  }

  /** All but the first piece. */
  writeBody(): Promise<void> {
    const { source } = this;
    const progress = new Progress(this.name, source.size);
    return this.opened(async (device) => {
      const [window, spare] = [new Window(), new Uint8Array(PIECE)];
      for (let isOver = false; !isOver;) {
        const hole = source.position;
        await source.skipHole();
        for (const { offset, length } of piecesOf(
          { offset: hole, length: source.position - hole, isHole: true },
          LONGEST_ZEROING,
        ))
          await window.add(() => device.zero(offset, length));
        const offset = source.position;
        const bytes = await source.next(spare);
        isOver = bytes.length < PIECE;
        if (isOver) this.checkWhole(source.position);
        this.checkRoom(source.position);
        await window.add((memory) => {
          memory.set(bytes);
          return write(device, offset, memory.subarray(0, bytes.length));
        });
        progress.reach(source.position);
      }
      if (source.position !== (source.size ?? source.position))
        throw new SetupError(`${source.name} has changed meanwhile`);
      await window.drain();
      await device.flush();
    }).finally(() => progress.end());
  }

  writeHead(what: 'zeros' | 'image'): Promise<void> {
    return this.opened(async (device) => {
      await (what === 'zeros' ? device.zero(0, this.head.length) : write(device, 0, this.head));
      await device.flush();
    });
  }
}

const write = (device: NbdPipeline, start: number, bytes: Uint8Array): Promise<unknown> =>
  Promise.all(
    runsIn(bytes, start).map(({ offset, length, isHole }) =>
      isHole
        ? device.zero(offset, length)
        : device.write(offset, bytes.subarray(offset - start, offset - start + length)),
    ),
  );

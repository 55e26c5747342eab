/** One image on its way to one volume. Its first piece is erased first and written last: half a restore does not mount. */
import { socketPath } from '../../host-files/run-directory';
import { type DeviceSnapshot } from '../../contract/snapshot';
import { sizeText } from '../../diagnosis/quantities';
import { SetupError } from '../../command/setup-error';
import { roughSize } from '../../diagnosis/quantities';
import { Checksum } from '../checksum';
import { contentsOf } from '../contents';
import { NbdPipeline } from '../nbd-pipeline';
import { PIECE, piecesOf, Window, writeSparsely } from '../pieces';
import { readRanges } from '../read-ranges';
import { SECTOR, type Subject } from '../../command/subject';
import { unfinishedHead } from '../../diagnosis/unfinished-restore';
import { checkForm, Damaged, type Reading, readWhole } from './check-image';
import { type Part } from './image-source';
import { type StoredImage } from './stored-backup';

/** Bytes that are zeroed by one request. */
const LONGEST_ZEROING = 64 << 20;

export class VolumeRestore {
  private readonly name: string;
  private readonly capacity: number;
  private sectorSize = SECTOR;
  private present = '';
  private head: Uint8Array = new Uint8Array(0);
  private written: Reading = { size: 0, checksum: new Checksum().text };

  /** `onProgress` is called whenever something has been done. */
  constructor(
    private readonly subject: Subject,
    readonly device: DeviceSnapshot,
    public image: StoredImage,
    private readonly onProgress: () => void,
  ) {
    this.name = `${subject.resource.name}/${device.volume}`;
    this.capacity = (device.statistics?.size ?? 0) * SECTOR;
  }

  /** Looks at the device. Throws if the image does not fit, as far as that can be known now. */
  async prepare(): Promise<void> {
    const { size, contents, described } = this.image;
    if (size === undefined) this.checkRoom(contents.needs ?? 0, false);
    else this.checkRoom(size, true);
    const present = new Uint8Array(Math.min(PIECE, this.capacity));
    await this.opened((device) => {
      this.sectorSize = device.sectorSize;
      return device.read(0, present);
    });
    this.present = contentsOf(present).text;
    if (size !== undefined) this.checkSectors(described?.size ?? size);
  }
  private checkRoom(size: number, isAll: boolean): void {
    if (size <= this.capacity) return;
    const needs = isAll ? `needs ${size}` : 'has more; a raw stream does not tell how many';
    throw new SetupError(
      `${this.name} is too small: it has ${this.capacity} bytes, and ${this.image.name} ${needs}. Enlarge its disks; for files, give 'udrbd init --from' a larger --size and run 'udrbd apply'.`,
    );
  }
  private checkSectors(size: number): void {
    if (size % this.sectorSize !== 0)
      throw new SetupError(
        `${this.image.name} is not made of the ${this.sectorSize}-byte blocks of ${this.name}`,
      );
  }
  /** What the length of the written image suggests where nothing can be checked. */
  doubtOfLength(): string | undefined {
    const { size } = this.written;
    const { described, contents } = this.image;
    if (described !== undefined || contents.needs !== undefined || size >= this.capacity) return undefined;
    return `It has ${size} bytes, and ${this.name} has ${this.capacity}: if it is a backup of a volume of this size, it is CUT OFF.`;
  }
  checkUsable(): void {
    const { name, contents, described } = this.image;
    const { largestSector = Infinity } = contents;
    if (Math.max(largestSector, described?.sectorSize ?? 0) < this.sectorSize)
      throw new Damaged(
        `${name} (${contents.text}) needs sectors of ${largestSector} bytes at most, and ${this.name} has ${this.sectorSize}. ` +
          `Restore it onto disks with such sectors, and a volume without a larger block-size`,
      );
  }
  warnings(): readonly string[] {
    const { name, contents, described } = this.image;
    const made =
      contents.tableSector ?? described?.sectorSize ?? (contents.kind === 'dos' ? SECTOR : undefined);
    const isAffected = contents.largestSector === undefined && made !== undefined && made !== this.sectorSize;
    const isOfOther = described !== undefined && described.volume !== this.device.volume;
    const sectors = `${name} was made for ${made}-byte sectors, and ${this.name} has ${this.sectorSize}: partitions or file systems in it may not be found.`;
    return [
      ...(described?.warnings ?? []).map((text) => `when ${name} was taken: ${text}`),
      ...(isOfOther
        ? [`${name} is of volume ${described.volume}, not of volume ${this.device.volume}.`]
        : []),
      ...(isAffected ? [sectors] : []),
    ];
  }
  describe(): string {
    const { name, size, contents } = this.image;
    const now = `${this.name} (${roughSize(this.capacity)}, ${this.present})`;
    const changed = (this.image.only ?? []).reduce((sum, { length }) => sum + length, 0);
    return `overwrite ${changed === 0 ? '' : `the changed ${sizeText(changed / SECTOR)} of `}${now} with ${name} (${size === undefined ? '' : `${roughSize(size)}, `}${contents.text})`;
  }

  private async opened<Result>(use: (device: NbdPipeline) => Promise<Result>): Promise<Result> {
    const device = await NbdPipeline.open(
      socketPath(this.subject.directory, `drbd${this.device.minor}.sock`),
    );
    const result = await use(device);
    await device.close();
    this.onProgress();
    return result;
  }

  clearHead(): Promise<void> {
    return this.opened(async (device) => {
      const length = Math.min(PIECE, this.image.size ?? PIECE, this.capacity);
      await device.write(0, unfinishedHead().subarray(0, length));
      await device.flush();
    });
  }
  /** Throws if the image does not fit, or cannot end where it does. */
  private async read(take?: (part: Part) => Promise<void>): Promise<Reading> {
    const reading = await readWhole(this.image, (part) => {
      this.checkRoom(part.offset + part.length, false);
      return take?.(part);
    });
    if (this.image.described === undefined && reading.size % this.sectorSize !== 0) {
      checkForm({ ...this.image, formatAdvice: undefined }, reading.size);
      this.checkSectors(reading.size);
    }
    return reading;
  }
  readOnly(): Promise<Reading> {
    return this.read();
  }
  private inWholeSectors(length: number): number {
    return Math.ceil(length / this.sectorSize) * this.sectorSize;
  }
  /** All but the first piece. A sector that is cut off is filled up with zeros. */
  writeBody(): Promise<Reading> {
    return this.opened(async (device) => {
      const window = new Window();
      this.written = await this.read(async ({ offset, bytes, ...part }) => {
        const length = this.inWholeSectors(part.length);
        if (bytes === undefined)
          for (const hole of piecesOf({ offset, length, isHole: true }, LONGEST_ZEROING))
            await window.add(PIECE, () => device.zero(hole.offset, hole.length).then(this.onProgress));
        else if (offset === 0) this.head = Buffer.concat([bytes], length);
        else
          await window.add(length, (memory) => {
            memory.fill(0, bytes.length).set(bytes);
            return writeSparsely(device, offset, memory).then(this.onProgress);
          });
      });
      await window.drain();
      await device.flush();
      return this.written;
    });
  }
  /** The daemon cannot refuse an open of the block device, so another program may have written meanwhile. */
  readBack(): Promise<void> {
    return this.opened(async (device) => {
      const checksum = new Checksum();
      const take = (offset: number, bytes: Uint8Array): void => {
        checksum.add(offset, bytes);
        this.onProgress();
      };
      take(0, this.head);
      const body = {
        offset: this.head.length,
        length: this.inWholeSectors(this.written.size) - this.head.length,
      };
      await readRanges(device, this.name, take, this.image.only?.slice(1) ?? [body]);
      if (checksum.text !== this.written.checksum)
        throw new SetupError(
          `${this.name} does not give back what was written. Stop any program that has written to it meanwhile; if there is none, check the disks`,
        );
    });
  }
  writeHead(): Promise<void> {
    return this.opened(async (device) => {
      await writeSparsely(device, 0, this.head);
      await device.flush();
    });
  }
}

/** One image on its way to one volume. Its first piece is erased first and written last: half a restore does not mount. */
import { socketPath } from '../../../control/channel/run-directory';
import { type DeviceSnapshot } from '../../../control/contract/snapshot';
import { SetupError } from '../../setup-error';
import { roughSize } from '../../sparse-files';
import { contentsOf } from '../contents';
import { NbdPipeline } from '../nbd-pipeline';
import { PIECE, piecesOf, Window, writeSparsely } from '../pieces';
import { SECTOR, type Subject } from '../subject';
import { unfinishedHead } from '../unfinished-restore';
import { Damaged, type Reading, readWhole } from './check-image';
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

  /** `onProgress` is called whenever something has been done. */
  constructor(
    private readonly subject: Subject,
    private readonly device: DeviceSnapshot,
    readonly image: StoredImage,
    private readonly onProgress: () => void,
  ) {
    this.name = `${subject.resource.name}/${device.volume}`;
    this.capacity = (device.statistics?.size ?? 0) * SECTOR;
  }

  /** Looks at the device. Throws if the image does not fit, as far as that can be known now. */
  async prepare(): Promise<void> {
    const { size, contents } = this.image;
    if (size === undefined) this.checkRoom(contents.needs ?? 0, false);
    else this.checkRoom(size, true);
    const present = new Uint8Array(Math.min(PIECE, this.capacity));
    await this.opened((device) => {
      this.sectorSize = device.sectorSize;
      return device.read(0, present);
    });
    this.present = contentsOf(present).text;
    if (size !== undefined) this.checkSectors(size);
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
  /** The image has so many bytes, or more. */
  checkFits(end: number): void {
    this.checkSectors(end);
    this.checkRoom(end, false);
  }
  /** What the length of an image suggests where nothing can be checked. */
  doubtOfLength(size: number): string | undefined {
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
    return `overwrite ${now} with ${name} (${size === undefined ? '' : `${roughSize(size)}, `}${contents.text})`;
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
  /** All but the first piece. `checkLength` throws if the image cannot end there. */
  writeBody(checkLength: (size: number) => void): Promise<Reading> {
    return this.opened(async (device) => {
      const window = new Window();
      const take = async ({ offset, length, bytes }: Part): Promise<void> => {
        if (length % this.sectorSize !== 0) checkLength(offset + length);
        this.checkFits(offset + length);
        if (bytes === undefined)
          for (const hole of piecesOf({ offset, length, isHole: true }, LONGEST_ZEROING))
            await window.add(PIECE, () => device.zero(hole.offset, hole.length).then(this.onProgress));
        else if (offset === 0) this.head = Uint8Array.from(bytes);
        else
          await window.add(length, (memory) => {
            memory.set(bytes);
            return writeSparsely(device, offset, memory).then(this.onProgress);
          });
      };
      const reading = await readWhole(this.image, take);
      await window.drain();
      await device.flush();
      return reading;
    });
  }
  writeHead(): Promise<void> {
    return this.opened(async (device) => {
      await writeSparsely(device, 0, this.head);
      await device.flush();
    });
  }
}

/** The confirmed position of each volume, in a small file beside its vote. One that is missing or damaged means that none is known. */
import { type ConfirmedPosition } from '../../engine/ports';
import { POSITION_SUFFIX, volumeFileStem } from '../../host-files/votes/vote-files';
import { fromHex64, toHex64 } from '../../contract/snapshot';
import { type VoteFolder } from './vote-folder';

const nameOf = (resource: string, volume: number): string =>
  volumeFileStem(resource, volume) + POSITION_SUFFIX;

/** Always of one length, and within one sector, so it is overwritten in place. */
const textOf = ({ uuid, confirmed }: ConfirmedPosition): string =>
  `${toHex64(uuid)} ${String(confirmed).padStart(10, '0')}\n`;

export class PositionFiles {
  /** By file name. */
  private readonly positions = new Map<string, ConfirmedPosition>();
  private readonly unwritten = new Set<string>();
  /** One file is written at a time, so a slow directory holds one thread. */
  private writing: Promise<void> | undefined;

  constructor(private readonly folder: VoteFolder) {}

  get(resource: string, volume: number): ConfirmedPosition | undefined {
    return this.positions.get(nameOf(resource, volume));
  }
  /** Undefined removes the file. */
  set(resource: string, volume: number, position: ConfirmedPosition | undefined): void {
    const name = nameOf(resource, volume);
    if (position === undefined) this.positions.delete(name);
    else this.positions.set(name, position);
    this.unwritten.add(name);
    this.writing ??= this.writeAll();
  }
  /** Undefined if nothing is being written. */
  get written(): Promise<void> | undefined {
    return this.writing;
  }

  async load(): Promise<void> {
    const names = await this.folder.list().catch(() => []);
    for (const name of names.filter((one) => one.endsWith(POSITION_SUFFIX))) await this.read(name);
  }
  /** Another worker may have had the volume, or a command may have removed the file. */
  reread(resource: string, volume: number): Promise<void> {
    return this.read(nameOf(resource, volume));
  }

  private async read(name: string): Promise<void> {
    const before = this.positions.get(name);
    const text = await this.folder.read(name).catch(() => undefined);
    if (this.positions.get(name) !== before || this.unwritten.has(name)) return;
    const [, uuid, confirmed] = /^([0-9A-F]{16}) (\d{10})$/m.exec(text ?? '') ?? [];
    if (uuid === undefined || Number(confirmed) >= 2 ** 32 - 1) this.positions.delete(name);
    else this.positions.set(name, { uuid: fromHex64(uuid), confirmed: Number(confirmed) });
  }

  private async writeAll(): Promise<void> {
    for (const name of this.unwritten) {
      this.unwritten.delete(name);
      // The votes report a directory that cannot be written. An old position only detects fewer restored disks.
      await this.write(name).catch(() => undefined);
    }
    this.writing = undefined;
  }
  private write(name: string): Promise<void> {
    const position = this.positions.get(name);
    if (position === undefined) return this.folder.remove(name);
    return this.folder
      .overwrite(name, textOf(position))
      .catch(() => this.folder.replace(name, textOf(position)));
  }
}

/** The records of one resource on this node (control/scrub/records.ts), which one scrub at a time may change. */
import fs from 'node:fs';
import { lockNow } from '../../control/channel/file-lock';
import { errorText } from '../../control/program/system-error';
import { type VolumeRecord } from '../../control/scrub/findings';
import { readScrubRecords, scrubFileOf, scrubFolderOf, writeScrubRecords } from '../../control/scrub/records';
import { SetupError } from '../setup-error';

/** Milliseconds of work that a power cut may undo. */
const STORE_EVERY = 2000;

export class Ledger {
  private storedAt = -Infinity;

  private constructor(
    private readonly directory: string,
    private readonly resource: string,
    private readonly volumes: Map<number, VolumeRecord>,
  ) {}

  /** The lock lasts as long as this process. */
  static async open(directory: string, resource: string): Promise<Ledger> {
    let lock: number;
    try {
      fs.mkdirSync(scrubFolderOf(directory), { recursive: true, mode: 0o700 });
      lock = fs.openSync(scrubFileOf(directory, resource, '.lock'), 'a', 0o600);
    } catch (error) {
      throw new SetupError(`${scrubFolderOf(directory)} cannot be written: ${errorText(error)}`);
    }
    if (lockNow(lock) === 'held')
      throw new SetupError(`another scrub of ${resource} is running on this node`);
    const records = (await readScrubRecords(directory, resource)) ?? [];
    return new Ledger(directory, resource, new Map(records.map((record) => [record.volume, record])));
  }

  of(volume: number): VolumeRecord {
    return this.volumes.get(volume) ?? { volume, damaged: [], repairedTotal: 0 };
  }
  put(record: VolumeRecord): void {
    this.volumes.set(record.volume, record);
    if (performance.now() - this.storedAt > STORE_EVERY) this.store();
  }
  store(): void {
    try {
      writeScrubRecords(this.directory, this.resource, [...this.volumes.values()]);
    } catch (error) {
      throw new SetupError(
        `${scrubFileOf(this.directory, this.resource)} cannot be written: ${errorText(error)}`,
      );
    }
    this.storedAt = performance.now();
  }
}

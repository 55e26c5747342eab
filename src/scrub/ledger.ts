/** The records of one resource on this node (host-files/scrub/records.ts), which one scrub at a time may change. */
import fs from 'node:fs';
import { lockNow } from '../host-files/file-lock';
import { errorText } from '../program/system-error';
import { type VolumeRecord } from '../host-files/scrub/findings';
import {
  readRecordFile,
  readScrubRecords,
  scrubFileOf,
  scrubFolderOf,
  SET_ASIDE,
  writeScrubRecords,
} from '../host-files/scrub/records';
import { emptyRecord, versionsAfter } from '../host-files/scrub/shared-findings';
import { say } from '../program/write-line';
import { SetupError } from '../command/setup-error';
import { shareFindings } from './ask-daemon';

/** Milliseconds of work that a power cut may undo. */
const STORE_EVERY = 2000;

function changing<Result>(file: string, change: () => Result): Result {
  try {
    return change();
  } catch (error) {
    throw new SetupError(`${file} cannot be written: ${errorText(error)}`);
  }
}

export class Ledger {
  private storedAt = -Infinity;
  /** As of the last store. */
  private stored: ReadonlyMap<number, VolumeRecord>;
  /** Resolves when the daemon has sent the stored findings to the peers. */
  shared: Promise<unknown> = Promise.resolve();

  private constructor(
    private readonly directory: string,
    private readonly resource: string,
    private readonly host: string,
    private readonly volumes: Map<number, VolumeRecord>,
  ) {
    this.stored = new Map(volumes);
  }

  /** The lock lasts as long as this process. */
  static async open(directory: string, resource: string, host: string): Promise<Ledger> {
    const lock = changing(scrubFolderOf(directory), () => {
      fs.mkdirSync(scrubFolderOf(directory), { recursive: true, mode: 0o700 });
      return fs.openSync(scrubFileOf(directory, resource, '.lock'), 'a', 0o600);
    });
    if (lockNow(lock) === 'held')
      throw new SetupError(`another scrub of ${resource} is running on this node`);
    const file = scrubFileOf(directory, resource);
    const { scrubProblem } = await readRecordFile(file);
    if (scrubProblem !== undefined) {
      say(2, `${resource}: ${scrubProblem}. Only a whole scrub here finds again what it held.`);
      changing(file, () => fs.renameSync(file, scrubFileOf(directory, resource, SET_ASIDE)));
    }
    const { scrub: records = [] } = await readScrubRecords(directory, resource);
    return new Ledger(directory, resource, host, new Map(records.map((record) => [record.volume, record])));
  }

  of(volume: number): VolumeRecord {
    return this.volumes.get(volume) ?? emptyRecord(volume);
  }
  put(record: VolumeRecord): void {
    this.volumes.set(record.volume, record);
    if (performance.now() - this.storedAt > STORE_EVERY) this.store();
  }
  store(): void {
    const { directory, resource, volumes } = this;
    const changed: number[] = [];
    for (const [volume, record] of volumes) {
      const before = this.stored.get(volume) ?? emptyRecord(volume);
      const isChanged =
        JSON.stringify([record.damaged, record.suspects]) !==
        JSON.stringify([before.damaged, before.suspects]);
      volumes.set(volume, {
        ...record,
        versions: isChanged ? versionsAfter(before, this.host) : before.versions,
      });
      if (isChanged || this.storedAt === -Infinity) changed.push(volume);
    }
    changing(scrubFileOf(directory, resource), () =>
      writeScrubRecords(directory, resource, [...volumes.values()]),
    );
    [this.storedAt, this.stored] = [performance.now(), new Map(volumes)];
    this.shared = Promise.all([
      this.shared,
      ...changed.map((volume) => shareFindings(directory, resource, volume)),
    ]);
  }
  /** A record that was set aside is replaced once all disks of all `volumes` have been compared. */
  dropReplacedRecord(volumes: readonly { readonly volume: number }[]): void {
    const aside = scrubFileOf(this.directory, this.resource, SET_ASIDE);
    if (volumes.every(({ volume }) => this.of(volume).last?.missing.length === 0))
      changing(aside, () => fs.rmSync(aside, { force: true, recursive: true }));
  }
}

/**
 * Passes the findings of scrubs from node to node (host-files/scrub/shared-findings.ts): when a scrub here has stored some, when
 * a peer has sent newer ones, and when a peer connects. It logs each change, and never makes the engine wait for a file.
 */
import { promisify } from 'node:util';
import zlib from 'node:zlib';
import { damageText } from '../../diagnosis/scrub-findings';
import { errorMessage } from '../../program/system-error';
import { type VolumeRecord } from '../../host-files/scrub/findings';
import {
  isVolumeRecord,
  readRecordFile,
  scrubFileOf,
  SHARED,
  writeSharedRecords,
} from '../../host-files/scrub/records';
import { emptyRecord, includes, merged } from '../../host-files/scrub/shared-findings';
import { LIMIT } from '../../wire/features';
import { type JobContext } from '../jobs/job-server';

/** Bytes of JSON in a note. */
const LONGEST = 64 << 20;

async function encodeNote(record: VolumeRecord): Promise<Uint8Array> {
  const brief = { ...record, suspects: undefined };
  // The counts stay exact without the runs.
  const briefest = () => ({ ...brief, damaged: record.damaged.map((one) => ({ ...one, runs: undefined })) });
  for (const form of [() => record, () => brief, briefest]) {
    const note = await promisify(zlib.deflate)(JSON.stringify(form()));
    if (note.length <= LIMIT.MAX_BIO_SIZE) return note;
  }
  throw new Error('they are too many for a packet');
}

async function decodeNote(note: Uint8Array): Promise<VolumeRecord> {
  const text = await promisify(zlib.inflate)(note, { maxOutputLength: LONGEST });
  const record: unknown = JSON.parse(text.toString());
  if (!isVolumeRecord(record)) throw new Error('a peer has sent a record of another shape');
  return record;
}

export class ScrubNotes {
  /** By session with a peer: the versions that it was sent last. */
  private readonly told = new WeakMap<object, string>();
  /** By resource, since its volumes share a file: the end of the work that is queued. */
  private readonly queues = new Map<string, Promise<void>>();

  constructor(private readonly context: JobContext) {
    context.host.subscribe((event) => {
      if (event.kind === 'peer-device' && event.action !== 'destroy')
        context.queue.later(() => this.greetNewPeers(event.resource, event.volume));
    });
  }

  /** Resolves when the connected peers have been sent what this node knows. It never rejects. */
  exchange(resource: string, volume: number, note?: Uint8Array): Promise<void> {
    const done = (this.queues.get(resource) ?? Promise.resolve())
      .then(async () => this.tell(resource, await this.update(resource, volume, note)))
      .catch((error: unknown) =>
        this.log(
          resource,
          volume,
          'warning',
          `the findings of scrubs cannot be exchanged: ${errorMessage(error)}`,
        ),
      )
      .finally(() => this.queues.get(resource) === done && this.queues.delete(resource));
    this.queues.set(resource, done);
    return done;
  }

  private greetNewPeers(resource: string, volume: number): void {
    const takers = this.context.host.copies(resource, volume)?.noteTakers ?? [];
    const unknown = takers.filter(({ session }) => !this.told.has(session));
    for (const { session } of unknown) this.told.set(session, '');
    if (unknown.length > 0) void this.exchange(resource, volume);
  }

  private async update(
    resource: string,
    volume: number,
    note: Uint8Array | undefined,
  ): Promise<VolumeRecord> {
    const { directory } = this.context;
    const of = (records: readonly VolumeRecord[] = []): VolumeRecord =>
      records.find((one) => one.volume === volume) ?? emptyRecord(volume);
    const shared = await readRecordFile(scrubFileOf(directory, resource, SHARED));
    const own = await readRecordFile(scrubFileOf(directory, resource));
    const before = of(shared.scrub);
    const known = merged(of(own.scrub), before);
    const after = {
      ...emptyRecord(volume),
      ...(note === undefined ? known : merged(known, await decodeNote(note))),
    };
    if (includes(before, after) && shared.scrubProblem === undefined) return after;
    if (after.damaged.length > 0)
      this.log(resource, volume, 'error', `${damageText(after.damaged)}: see 'drbdadm why ${resource}'`);
    else if (before.damaged.length > 0) this.log(resource, volume, 'info', 'scrub: no damage is left');
    const others = shared.scrub?.filter((one) => one.volume !== volume) ?? [];
    // The peers are told also if this node's file system is full.
    await writeSharedRecords(directory, resource, [...others, after]).catch((error: unknown) =>
      this.log(
        resource,
        volume,
        'warning',
        `the findings of scrubs cannot be stored: ${errorMessage(error)}`,
      ),
    );
    return after;
  }

  private async tell(resource: string, record: VolumeRecord): Promise<void> {
    const { host, queue } = this.context;
    const versions = JSON.stringify(Object.entries(record.versions ?? {}).sort());
    const isEmpty = versions === '[]';
    const copies = host.copies(resource, record.volume);
    // An empty note tells the peers that a node without a disk takes notes.
    if (copies === undefined || (isEmpty && copies.upToDate.includes(copies.ownName))) return;
    const note = await encodeNote(record);
    queue.input(() => {
      for (const peer of copies.isDown ? [] : copies.noteTakers) {
        if (this.told.get(peer.session) !== versions) peer.send(note);
        this.told.set(peer.session, versions);
      }
    });
  }

  private log(resource: string, volume: number, level: 'info' | 'warning' | 'error', text: string): void {
    this.context.log.write(level, `drbd ${resource}/${volume}: ${text}`);
  }
}

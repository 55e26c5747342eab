/** A backup as a snapshot of restic, which encrypts it, and stores only what the repository does not have yet. */
import { Restic } from '../../command/restic';
import { SetupError } from '../../command/setup-error';
import { type Subject } from '../../command/subject';
import { errorText } from '../../program/system-error';
import { say } from '../../program/write-line';
import { isStartedByHand, requireOurTurn } from '../chain/nightly';
import { type ChainOptions } from '../chain/to-chain';
import { isHalfRestored } from '../describe-moment';
import { type Destination } from '../destination';
import { type Moment, newCheckpoint } from '../moment';
import { areBackupsOf, ofAnotherResource } from '../owner';
import { ToPipe } from '../to-stream';
import { ARCHIVE_NAME, expired, type Snapshot, snapshotsOf, tagsOf } from './snapshots';

/** Each night reads back one of so many parts of the repository. */
const PARTS = 14;
const DAY = 86_400_000;

export class ToRestic implements Destination {
  private readonly restic: Restic;
  private before: readonly Snapshot[] = [];
  private after: readonly Snapshot[] = [];
  private chain = '';
  private pipe: ToPipe | undefined;

  constructor(
    private readonly subject: Subject,
    readonly name: string,
    repository: string,
    private readonly options: ChainOptions,
  ) {
    const { resource, devices } = subject;
    if (devices.length < resource.devices.length)
      throw new SetupError(`${name} takes all volumes of ${resource.name}: name no volume`);
    this.restic = new Restic(repository);
  }

  async prepare(): Promise<void> {
    const { subject, options } = this;
    this.before = await snapshotsOf(this.restic, subject.resource.name);
    const last = this.before.at(-1);
    const isOwn = areBackupsOf(subject.resource, this.before.toReversed());
    if (!isOwn && options.newChain !== true) throw ofAnotherResource(subject, this.name);
    // The first is fixed, since on the first night all nodes begin at once.
    this.chain = isOwn ? (last?.chain ?? 'first') : newCheckpoint();
    if (isOwn && options.nightly === true && !isStartedByHand()) requireOurTurn(subject, last);
  }

  async read(moment: Moment): Promise<void> {
    const { subject, restic, chain } = this;
    let isSound = [...moment.flaws.values()].flat().length === 0;
    for (const image of moment.images) isSound &&= !(await isHalfRestored(subject, image));
    const uuids = moment.images.map(({ currentUuid }) => currentUuid);
    const tags = tagsOf(subject.resource.name, { chain, uuids, isSound });
    const words = [
      '--quiet',
      '--stdin',
      `--stdin-filename=${ARCHIVE_NAME}`,
      `--host=${subject.host}`,
      `--tag=${tags.join(',')}`,
    ];
    this.pipe = new ToPipe(subject, restic.command('backup', ...words), true, restic.env);
    await this.pipe.read(moment);
  }

  async commit(): Promise<void> {
    const { subject, before } = this;
    await this.pipe?.commit();
    this.after = await snapshotsOf(this.restic, subject.resource.name);
    const added = this.after.findLast(
      ({ id, host }) => host === subject.host && !before.some((one) => one.id === id),
    );
    if (added === undefined) throw new SetupError('restic has ended without a new snapshot');
    say(2, `The new snapshot is ${this.name}#${added.id.slice(0, 8)}.`);
  }

  /** No older snapshot is given up unless the repository passes its check. */
  async afterwards(isSound: boolean): Promise<void> {
    const { restic, options } = this;
    const old = options.keep === undefined || !isSound ? [] : expired(this.after, this.chain, options.keep);
    try {
      await restic.run('check', `--read-data-subset=${1 + (Math.floor(Date.now() / DAY) % PARTS)}/${PARTS}`);
      if (old.length === 0) return;
      await restic.run('forget', '--prune', ...old.map(({ id }) => id));
    } catch (error) {
      throw new SetupError(`the snapshot is stored, but ${errorText(error)}`);
    }
    say(2, `Removed ${old.length === 1 ? 'the oldest snapshot' : `the ${old.length} oldest snapshots`}.`);
  }

  async abort(): Promise<string> {
    await this.pipe?.abort();
    return `No snapshot was added to ${this.name}`;
  }
}

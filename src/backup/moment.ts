/** The command's end of a backup (channel/backup-line.ts): the daemon keeps a moment while this lives. */
import { randomBytes } from 'node:crypto';
import { type BackupAnswer, type BackupRequest, type ImageFacts } from '../channel/backup-line';
import { connectJob, type JobLine, jobSocketPath } from '../channel/job-line';
import { trustedSocketExists } from '../host-files/run-directory';
import { SetupError } from '../command/setup-error';
import { describeMoment } from './describe-moment';
import { type Description } from './description';
import { flawsOf } from './flaws';
import { startScratch } from './scratch-process';
import { type Subject } from '../command/subject';
import { workerFolderOf } from '../host-files/worker-files';

/** Milliseconds for the daemon's reason to arrive after an error. */
const REASON_FOLLOWS = 200;

/** What a destination wants of the daemon. */
export type Wishes = Pick<
  Extract<BackupRequest, { type: 'backup' }>,
  'since' | 'checkpoint' | 'watchesReads'
>;

/** No record of changes reaches back to it. */
export const NO_CHECKPOINT = 'none';

export const newCheckpoint = (): string => randomBytes(8).toString('hex');

export class Moment {
  time = new Date();
  readonly images: ImageFacts[] = [];
  /** Sentences, by volume (flaws.ts). */
  readonly flaws = new Map<number, readonly string[]>();
  private readonly line: JobLine<BackupRequest>;
  private onAnswer: (type: 'begun' | 'whole') => void = () => undefined;
  /** Rejects when the daemon has given the backup up. */
  private readonly failed = Promise.withResolvers<never>();

  static async prepare(subject: Subject, scratchFolder: string): Promise<Moment> {
    const { devices, resource } = subject;
    const directory = workerFolderOf(subject.directory, resource.name);
    if (!trustedSocketExists(directory, jobSocketPath(directory)))
      throw new SetupError(
        "the running daemon takes no backups: its socket was deleted. Run 'drbdd --reload'",
      );
    const volumes = devices.map(({ volume }) => volume);
    return new Moment(subject, await startScratch(directory, scratchFolder, volumes));
  }

  private constructor(
    private readonly subject: Subject,
    private readonly scratch: string,
  ) {
    this.failed.promise.catch(() => undefined);
    this.line = connectJob<BackupAnswer>(
      workerFolderOf(subject.directory, subject.resource.name),
      (answer) => {
        if (answer.type === 'image') this.images.push(answer);
        else if (answer.type === 'failed') this.failed.reject(new SetupError(answer.reason));
        else this.onAnswer(answer.type);
      },
      () => this.failed.reject(new SetupError('the daemon was reloaded, or has died')),
    );
  }

  private ask(request: BackupRequest, expected: 'begun' | 'whole'): Promise<void> {
    const answered = new Promise<void>(
      (resolve) => (this.onAnswer = (type) => type === expected && resolve()),
    );
    this.line.send(request);
    return Promise.race([answered, this.failed.promise]);
  }

  begin(inconsistent: boolean, wishes?: Wishes): Promise<void> {
    this.time = new Date();
    const { subject, scratch } = this;
    const volumes = subject.devices.map(({ volume }) => volume);
    return this.ask(
      { type: 'backup', resource: subject.resource.name, volumes, inconsistent, scratch, ...wishes },
      'begun',
    );
  }
  /** Right after `begin`. */
  async lookForFlaws(): Promise<void> {
    const { subject } = this;
    const [resource = subject.resource] = await subject.control.dump(subject.resource.name);
    for (const image of this.images)
      this.flaws.set(image.volume, await flawsOf({ ...subject, resource }, image));
  }
  /** Before anything is passed. */
  describe(): Promise<Description> {
    return describeMoment(this.subject, this.images, this.time, this.flaws);
  }
  /** The daemon need not keep what lies before `offset`. */
  pass(volume: number, offset: number): void {
    this.line.send({ type: 'passed', volume, offset });
  }
  /** Resolves only if `reading` does, and all that it has read is of the moment. The daemon's reason explains most. */
  async confirm(reading: Promise<unknown>): Promise<void> {
    try {
      await Promise.race([this.failed.promise, reading]);
    } catch (error) {
      await Promise.race([
        this.failed.promise,
        new Promise((resolve) => setTimeout(resolve, REASON_FOLLOWS)),
      ]);
      throw error;
    }
    await this.ask({ type: 'finish' }, 'whole');
  }
}

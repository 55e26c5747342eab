/** A backup that a program reads from the NBD exports, in any order and as often as it likes. */
import { exitOf, type Started } from '../program/run-to-end';
import { dirtyBitmap, type ImageFacts, imageSocketPath, READ_BITMAP } from '../channel/backup-line';
import { say } from '../program/write-line';
import { SetupError } from '../command/setup-error';
import { type Destination } from './destination';
import { whileDisksHaveRoom } from './disk-reserve';
import { Memory } from './memory';
import { type Moment, newCheckpoint, NO_CHECKPOINT, type Wishes } from './moment';
import { NbdPipeline } from './nbd-pipeline';
import { startPrivately } from './private-program';
import { type Subject } from '../command/subject';

/** Milliseconds between SIGTERM and SIGKILL. */
const PATIENCE = 5000;

const uriOf = (socket: string): string =>
  `nbd+unix:///?socket=${socket.split('/').map(encodeURIComponent).join('/')}`;

export interface ProgramOptions {
  readonly consumer?: string;
  readonly incremental?: boolean;
  readonly since?: string;
  readonly unchecked?: boolean;
}

/** The first byte of data that no client has read; 0 if none has even looked. Undefined if all is read. */
async function firstUnread(socket: string): Promise<number | undefined> {
  const bitmap = await NbdPipeline.open(socket, READ_BITMAP);
  const image = await NbdPipeline.open(socket);
  for await (const { offset, length, flags } of bitmap.status()) {
    if (flags !== 0) continue;
    if (length === image.size) return 0;
    for await (const range of image.ranges(offset, offset + length)) if (!range.isHole) return range.offset;
  }
  return undefined;
}

export class ToProgram implements Destination {
  readonly wishes: Wishes;
  readonly name: string;
  private readonly words: readonly string[];
  private readonly variables: Record<string, string> = {};
  /** By volume: the checkpoint of this consumer's last good backup. */
  private readonly memory: Memory;
  private running: Started | undefined;

  constructor(
    private readonly subject: Subject,
    [name = '', ...words]: readonly string[],
    private readonly options: ProgramOptions,
  ) {
    const { directory, devices, resource } = subject;
    const { since, consumer } = options;
    const checkpoint = options.incremental === true ? newCheckpoint() : undefined;
    const who = consumer === undefined ? [process.cwd(), name, ...words] : consumer;
    this.memory = new Memory(subject, ['consumer', who]);
    const last = this.memory.read();
    const wanted = devices.map(({ volume }) => [volume, since ?? last[volume] ?? NO_CHECKPOINT] as const);
    this.wishes = { since: Object.fromEntries(wanted), checkpoint, watchesReads: true };
    if (checkpoint !== undefined) this.variables['UDRBD_BACKUP_CHECKPOINT'] = checkpoint;
    this.name = name;
    const uris = new Map<string, string>();
    for (const { volume, minor } of devices) {
      const uri = uriOf(imageSocketPath(directory, minor));
      uris.set(`{${volume}}`, (this.variables[`UDRBD_BACKUP_URI_${volume}`] = uri));
      if (devices.length === 1) uris.set('{}', (this.variables['UDRBD_BACKUP_URI'] = uri));
    }
    const unknown = words.find((word) => /^\{\d*\}$/.test(word) && !uris.has(word));
    if (unknown !== undefined)
      throw new SetupError(
        `${unknown} names no volume of ${resource.name} here: there are ${[...uris.keys()].join(' ')}`,
      );
    this.words = words.map((word) => uris.get(word) ?? word);
  }

  private offerChanges({ volume, since, changesUnknown, untracked }: ImageFacts): void {
    const name = `${this.subject.resource.name}/${volume}`;
    if (untracked !== undefined) say(2, `${name}: the next backup will be a full one: ${untracked}.`);
    const wanted = this.wishes.since?.[volume];
    if (since === undefined && wanted !== NO_CHECKPOINT)
      say(2, `${name}: there is no dirty bitmap since ${wanted}: ${changesUnknown}.`);
    else if (since === undefined && this.options.incremental === true)
      say(
        2,
        `${name}: there is no dirty bitmap, since this consumer has no good backup yet: see --consumer.`,
      );
    if (since === undefined) return;
    this.variables[`UDRBD_BACKUP_BITMAP_${volume}`] = dirtyBitmap(since);
    if (this.subject.devices.length === 1) this.variables['UDRBD_BACKUP_BITMAP'] = dirtyBitmap(since);
  }
  private async checkRead({ volume, minor }: ImageFacts): Promise<void> {
    const { directory, resource } = this.subject;
    const unread = await firstUnread(imageSocketPath(directory, minor));
    if (unread === undefined) return;
    throw new SetupError(
      `${this.name} has not read ${resource.name}/${volume}${unread === 0 ? '' : ` at byte ${unread}`}. ` +
        `It finds the export at {${volume}}, or with --pipe the image on standard input; if it leaves out unused blocks, give --unchecked`,
    );
  }

  async read({ images }: Moment): Promise<void> {
    for (const image of images) this.offerChanges(image);
    const env = { ...process.env, ...this.variables };
    const problem = await whileDisksHaveRoom(this.subject, () =>
      exitOf((this.running = startPrivately([this.name, ...this.words], { stdio: 'inherit', env }))),
    );
    if (problem !== undefined) throw new SetupError(`${this.name} ${problem}`);
    if (this.options.unchecked !== true) for (const image of images) await this.checkRead(image);
  }
  /** Only now are the changes used up. */
  commit({ images }: Moment): Promise<void> {
    const { checkpoint } = this.wishes;
    const reached = Object.fromEntries(images.map(({ volume }) => [volume, checkpoint]));
    if (checkpoint !== undefined) this.memory.write({ ...this.memory.read(), ...reached });
    return Promise.resolve();
  }
  async abort(): Promise<string> {
    const { running } = this;
    if (running === undefined) return `${this.name} was not run`;
    running.kill();
    const timer = setTimeout(() => running.kill('SIGKILL'), PATIENCE);
    await running.ended;
    clearTimeout(timer);
    return `Discard what ${this.name} has written`;
  }
}

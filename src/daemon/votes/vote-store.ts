/** A host's votes in memory, written through to their folder. A vote counts as stored only when its file is durable, however long that takes. */
import { errorText } from '../../program/system-error';
import { parseVote, type Vote, VOTE_SUFFIX, voteFileName, voteText } from '../../host-files/votes/vote-files';
import { inTime } from '../block-device/in-time';
import { type VoteFolder } from './vote-folder';

/** Milliseconds without an answer after which the folder is reported, and commands that only tidy it up go on. */
const PATIENCE = 3_000;
/** Of Node's pool, which the disks need. */
const THREADS = 4;

interface Entry {
  /** What the file holds. Undefined: there is none, or it is damaged. */
  readonly vote: Vote | undefined;
  readonly isDamaged?: true;
  readonly problem?: string;
}
/** From what the file holds by then to what it is to hold. Undefined removes it. */
type Edit = (stored: Vote | undefined) => Vote | undefined;
interface Write {
  readonly name: string;
  readonly edit: Edit;
  readonly done: (isStored: boolean) => void;
}

export class VoteStore {
  /** By file name. */
  private readonly entries = new Map<string, Entry>();
  private readonly queue: Write[] = [];
  private readonly writing = new Set<string>();
  private readings = 0;
  /** When the folder last answered, or was first asked since. */
  private answeredAt = 0;
  private isLoaded = false;
  private folderProblem: string | undefined;
  private readonly logged = new Set<string>();

  constructor(
    private readonly folder: VoteFolder,
    private readonly warn: (text: string) => void,
    private readonly patience = PATIENCE,
  ) {}

  get all(): Vote[] {
    return [...this.entries.values()].flatMap(({ vote }) => vote ?? []);
  }
  /** A thread waits for the folder, and may never return. */
  get hangs(): string | undefined {
    const isSilent = this.isBusy && performance.now() - this.answeredAt >= this.patience;
    return isSilent ? `${this.folder.path} does not answer` : undefined;
  }
  private get isBusy(): boolean {
    return this.writing.size > 0 || this.readings > 0;
  }
  get(resource: string, volume: number): Vote | undefined {
    return this.entries.get(voteFileName(resource, volume))?.vote;
  }
  /** There is or may be a file, but its vote has not been read. */
  isUnreadable(resource: string, volume: number): boolean {
    const entry = this.entries.get(voteFileName(resource, volume));
    return entry === undefined ? !this.isLoaded : entry.isDamaged === true;
  }
  /** Why this volume's vote cannot be stored, or was lost. */
  problemOf(resource: string, volume: number): string | undefined {
    const entry = this.entries.get(voteFileName(resource, volume));
    return entry?.problem ?? this.hangs ?? (entry === undefined ? this.folderProblem : undefined);
  }

  load(): Promise<void> {
    return this.reading(async () => {
      const names = await this.folder.list().catch((error: unknown) => {
        this.folderProblem = this.report(`${this.folder.path} cannot be read: ${errorText(error)}`);
        return [];
      });
      for (const name of names.filter((one) => one.endsWith(VOTE_SUFFIX))) await this.readFile(name);
      this.isLoaded = this.folderProblem === undefined;
    });
  }
  /** Commands and other workers change files behind this one's back. Undefined if there is nothing to wait for. */
  reread(resource: string, volume?: number): Promise<void> | undefined {
    if (this.hangs !== undefined) return undefined;
    if (!this.isLoaded) return this.load();
    const known = (): number[] =>
      this.all.filter((vote) => vote.resource === resource).map((vote) => vote.volume);
    const volumes = volume === undefined ? known() : [volume];
    if (volumes.length === 0) return undefined;
    return this.reading(async () => {
      for (const one of volumes) await this.readFile(voteFileName(resource, one));
    });
  }
  private reading(work: () => Promise<void>): Promise<void> {
    if (!this.isBusy) this.answeredAt = performance.now();
    this.readings++;
    this.folderProblem = undefined;
    return this.briefly(work().finally(() => this.readings--));
  }
  /** Waits for the folder, unless it hangs. */
  async briefly(work: Promise<unknown>): Promise<void> {
    const ended = work.then(() => true);
    if (this.hangs === undefined && !(await inTime(ended, false, this.patience)))
      this.report(`${this.folder.path} does not answer`);
  }
  /** What has been stored meanwhile is newer than the file. */
  private async readFile(name: string): Promise<void> {
    const before = this.entries.get(name);
    const found = await this.entryIn(name);
    this.answeredAt = performance.now();
    if (this.entries.get(name) !== before || this.writing.has(name)) return;
    if (found === undefined) this.entries.delete(name);
    else if (found.vote !== undefined || before === undefined) this.entries.set(name, found);
  }
  private async entryIn(name: string): Promise<Entry | undefined> {
    let fault = 'is damaged';
    try {
      const text = await this.folder.read(name);
      if (text === undefined) return undefined;
      const vote = parseVote(name, text);
      if (vote !== undefined) return { vote };
    } catch (error) {
      fault = `cannot be read: ${errorText(error)}`;
    }
    return { vote: undefined, isDamaged: true, problem: this.report(`${this.folder.path}/${name} ${fault}`) };
  }

  /** Resolves when the result is durable, or with false when it could not be written. Edits of one volume keep their order. */
  change(resource: string, volume: number, edit: Edit): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    this.queue.push({ name: voteFileName(resource, volume), edit, done: resolve });
    this.startWrites();
    return promise;
  }
  private startWrites(): void {
    if (!this.isBusy) this.answeredAt = performance.now();
    while (this.writing.size < THREADS) {
      const index = this.queue.findIndex(({ name }) => !this.writing.has(name));
      const [next] = index < 0 ? [] : this.queue.splice(index, 1);
      if (next === undefined) return;
      this.writing.add(next.name);
      void this.write(next).then((isStored) => {
        this.writing.delete(next.name);
        this.answeredAt = performance.now();
        this.startWrites();
        next.done(isStored);
      });
    }
  }
  private async write({ name, edit }: Write): Promise<boolean> {
    const before = this.entries.get(name);
    const vote = edit(before?.vote);
    try {
      await (vote ? this.save(name, voteText(vote)) : this.folder.remove(name));
    } catch (error) {
      const problem = this.report(`${this.folder.path} cannot be written: ${errorText(error)}`);
      this.entries.set(name, { vote: undefined, ...before, problem });
      return false;
    }
    this.folderProblem = undefined;
    if (vote === undefined && this.readings === 0) this.entries.delete(name);
    else this.entries.set(name, { vote });
    return true;
  }
  /** A full folder has no room for a second file. */
  private save(name: string, text: string): Promise<void> {
    return this.folder
      .replace(name, text)
      .catch((error: unknown) => this.folder.overwrite(name, text).catch(() => Promise.reject(error)));
  }
  private report(problem: string): string {
    if (!this.logged.has(problem)) this.warn(problem);
    this.logged.add(problem);
    return problem;
  }
}

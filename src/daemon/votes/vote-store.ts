/**
 * A host's votes in memory, written through to their folder. A folder that fails or hangs holds nobody up for long: the vote
 * then lasts as long as the daemon, and is written as soon as the folder works again.
 */
import { errorText } from '../../control/program/system-error';
import { parseVote, type Vote, VOTE_SUFFIX, voteFileName, voteText } from '../../control/votes/vote-files';
import { inTime } from '../block-device/in-time';
import { type VoteFolder } from './vote-folder';

/** In milliseconds. */
interface Patience {
  /** For the folder to be read. */
  readonly load: number;
  readonly tick: number;
  /** Before a failed write is repeated. */
  readonly retry: number;
}
const PATIENCE: Patience = { load: 3_000, tick: 100, retry: 5_000 };
/** For any write to end, and for one store: a folder that works through the votes of many volumes does not hang. */
const [PROGRESS_TICKS, TOTAL_TICKS] = [10, 50];
/** Of Node's pool, which the disks need. */
const THREADS = 4;

interface Entry {
  /** Undefined: the file is to be removed, or is damaged. */
  vote: Vote | undefined;
  isWritten: boolean;
  problem?: string | undefined;
}
interface Waiter {
  readonly since: number;
  readonly done: () => void;
}

export class VoteStore {
  /** By file name. */
  private readonly entries = new Map<string, Entry>();
  private readonly due = new Map<string, Waiter[]>();
  private readonly writing = new Set<string>();
  private readonly waiters = new Set<Waiter>();
  private ticks = 0;
  private progressAt = 0;
  private watchdog: NodeJS.Timeout | undefined;
  private retry: NodeJS.Timeout | undefined;
  private readings = 0;
  private isStuck = false;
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
    return this.isStuck ? this.silence : undefined;
  }
  get(resource: string, volume: number): Vote | undefined {
    return this.entries.get(voteFileName(resource, volume))?.vote;
  }
  /** There is a file, but its vote cannot be read. */
  isDamaged(resource: string, volume: number): boolean {
    const entry = this.entries.get(voteFileName(resource, volume));
    return entry?.isWritten === true && entry.vote === undefined && entry.problem !== undefined;
  }
  /** Why this volume's vote would not outlast the daemon, or was lost. */
  problemOf(resource: string, volume: number): string | undefined {
    const entry = this.entries.get(voteFileName(resource, volume));
    if (entry === undefined) return this.hangs ?? this.folderProblem;
    return entry.problem ?? (entry.isWritten ? undefined : this.hangs);
  }
  private get silence(): string {
    return `${this.folder.path} does not answer`;
  }

  load(): Promise<void> {
    return this.reading(async () => {
      const names = await this.folder.list().catch((error: unknown) => {
        this.folderProblem = this.report(`${this.folder.path} cannot be read: ${errorText(error)}`);
        return [];
      });
      for (const name of names.filter((one) => one.endsWith(VOTE_SUFFIX))) await this.readFile(name);
    });
  }
  /** Commands remove files behind the daemon's back. Undefined if there is nothing to wait for. */
  reread(resource: string): Promise<void> | undefined {
    const volumes = this.all.filter((vote) => vote.resource === resource).map(({ volume }) => volume);
    if (volumes.length === 0 || this.isStuck) return undefined;
    return this.reading(async () => {
      for (const volume of volumes) await this.readFile(voteFileName(resource, volume));
    });
  }
  private async reading(work: () => Promise<void>): Promise<void> {
    this.readings++;
    const ended = work().then(() => {
      this.readings--;
      this.noteIdle();
      return true;
    });
    if (!(await inTime(ended, false, this.patience.load))) this.giveUp();
  }
  /** What has been stored meanwhile is newer than the file. */
  private async readFile(name: string): Promise<void> {
    const before = this.entries.get(name);
    if (before?.isWritten === false) return;
    const found = await this.entryIn(name);
    if (this.entries.get(name) !== before) return;
    if (found === undefined) this.entries.delete(name);
    else if (found.vote !== undefined || before === undefined) this.entries.set(name, found);
  }
  private async entryIn(name: string): Promise<Entry | undefined> {
    let fault = 'is damaged';
    try {
      const text = await this.folder.read(name);
      if (text === undefined) return undefined;
      const vote = parseVote(name, text);
      if (vote !== undefined) return { vote, isWritten: true };
    } catch (error) {
      fault = `cannot be read: ${errorText(error)}`;
    }
    return { vote: undefined, isWritten: true, problem: this.report(`${this.folder.path}/${name} ${fault}`) };
  }

  /** Undefined removes the vote. Resolves when that is durable, has failed, or takes too long. */
  put(resource: string, volume: number, vote: Vote | undefined): Promise<void> {
    const name = voteFileName(resource, volume);
    this.entries.set(name, { vote, isWritten: false, problem: this.entries.get(name)?.problem });
    const waiters = this.due.get(name) ?? [];
    this.due.set(name, waiters);
    return new Promise((done) => {
      const waiter = { since: this.ticks, done };
      waiters.push(waiter);
      this.waiters.add(waiter);
      this.startWrites();
      if (this.isStuck) this.release([waiter]);
      else this.watchdog ??= setInterval(() => this.tick(), this.patience.tick);
    });
  }
  private startWrites(): void {
    if (this.writing.size === 0) this.progressAt = this.ticks;
    for (const [name, waiters] of this.due) {
      if (this.writing.size >= THREADS) return;
      if (this.writing.has(name)) continue;
      this.due.delete(name);
      this.writing.add(name);
      void this.write(name).then(() => {
        this.writing.delete(name);
        this.progressAt = this.ticks;
        this.release(waiters);
        this.noteIdle();
        this.startWrites();
      });
    }
  }
  private async write(name: string): Promise<void> {
    const entry = this.entries.get(name);
    if (entry === undefined) return;
    try {
      await (entry.vote ? this.save(name, voteText(entry.vote)) : this.folder.remove(name));
      Object.assign(entry, { isWritten: true, problem: undefined });
      this.folderProblem = undefined;
      if (!entry.vote && this.readings === 0 && this.entries.get(name) === entry) this.entries.delete(name);
    } catch (error) {
      // An old vote would admit a disk that lacks writes. A node without one admits none on its own.
      await this.folder.remove(name).catch(() => undefined);
      entry.problem = this.report(`${this.folder.path} cannot be written: ${errorText(error)}`);
      this.retry ??= setTimeout(() => this.repeatWrites(), this.patience.retry).unref();
    }
  }
  /** A full folder has no room for a second file. */
  private save(name: string, text: string): Promise<void> {
    return this.folder
      .replace(name, text)
      .catch((error: unknown) => this.folder.overwrite(name, text).catch(() => Promise.reject(error)));
  }
  private repeatWrites(): void {
    this.retry = undefined;
    for (const [name, { isWritten }] of this.entries)
      if (!isWritten && !this.due.has(name) && !this.writing.has(name)) this.due.set(name, []);
    this.startWrites();
  }

  /** Ticks are counted, not the clock, so that a stall of the daemon is not held against the folder. */
  private tick(): void {
    if (++this.ticks - this.progressAt >= PROGRESS_TICKS) return this.giveUp();
    const late = [...this.waiters].filter(({ since }) => this.ticks - since >= TOTAL_TICKS);
    if (late.length > 0) this.report(`${this.folder.path} is too slow`);
    this.release(late);
  }
  private giveUp(): void {
    this.isStuck = true;
    this.report(this.silence);
    this.release([...this.waiters]);
  }
  private noteIdle(): void {
    if (this.writing.size === 0 && this.readings === 0) this.isStuck = false;
  }
  private release(waiters: readonly Waiter[]): void {
    for (const waiter of waiters) if (this.waiters.delete(waiter)) waiter.done();
    if (this.waiters.size > 0) return;
    clearInterval(this.watchdog);
    this.watchdog = undefined;
  }
  private report(problem: string): string {
    if (!this.logged.has(problem)) this.warn(problem);
    this.logged.add(problem);
    return problem;
  }
}

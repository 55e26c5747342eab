/**
 * A process that stays and does the commands of drbdadm, drbdsetup and drbdmeta for their launchers, which spares them the
 * start of Node and finds the code compiled (docs/internals/resident.md). One command at a time: a launcher makes the file `busy`,
 * writes its pid to the pipe `call`, which it keeps open, and reads the pipe `answer`. Who comes meanwhile starts a
 * process of its own.
 */
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { runNow } from '../../program/run-to-end';
import { isOurs } from '../../../bin/ownership.cjs';
import { holdsLocks } from '../../host-files/minor-lock';
import { runDirectoryPath } from '../../host-files/run-directory';
import { forgetEverything } from '../bundles/in-process-tools';
import { NotHere } from './not-here';
import { launcherDirectory } from '../run';
import { Answer } from './answer';
import { callerOf, standing, waits, type Caller } from './caller';
import { runProgram } from './programs';

const { O_NONBLOCK, O_RDONLY, O_RDWR } = fs.constants;
/** Exit code of an error of our own. */
const INTERNAL_ERROR = 42;
/** Characters; a pid has fewer. */
const LONGEST_CALL = 16;

export interface ResidentSettings {
  /** Folder of the pipes; made anew. */
  readonly directory: string;
  /** Of the host whose commands it does. */
  readonly runDirectory: string;
  /** Folder of the launchers that it stands in for. */
  readonly launchers: string;
  /** Milliseconds without a command after which it ends. */
  readonly patience: number;
  /** Whether launchers would still start the same program. */
  isCurrent(): boolean;
  /**
   * Ends the process, and with it a command under way, as that of a killed drbdadm ends. `useless`: who asked first lives in
   * another world than this process, in other namespaces or with other rights.
   */
  onEnd(useless?: boolean): never;
}

const countOpenFiles = (): number => fs.readdirSync('/proc/self/fd').length;

export class Resident {
  private readonly own = standing('self');
  private readonly pipe: number;
  private idle: NodeJS.Timeout | undefined;
  private working = false;
  /** A call that ran out of time has left something behind: it is to go as it would with a process of its own. */
  private spent = false;
  private leaving = false;
  /** Descriptors after the first command; one that is left open later may keep others from a disk. */
  private openFiles: number | undefined;
  /** Whether the first who asked was its equal; undefined: nobody has asked. */
  private isUseful: boolean | undefined;

  /** Throws what the system throws. */
  constructor(private readonly settings: ResidentSettings) {
    const { directory } = settings;
    fs.rmSync(directory, { recursive: true, force: true });
    fs.mkdirSync(directory, { mode: 0o700 });
    const made = runNow(['mkfifo', '-m', '600', this.file('answer'), this.file('new')]);
    if (made.exitCode !== 0) throw new Error('mkfifo failed');
    this.pipe = fs.openSync(this.file('answer'), O_RDWR | O_NONBLOCK);
    this.listen('new');
    // Launchers know by the mark that the folder is ours (bin/ownership.sh).
    fs.chmodSync(this.file('new'), 0o1600);
    // They look for `call`: it has that name once somebody hears them.
    fs.renameSync(this.file('new'), this.file('call'));
  }

  /** The daemon has gone. What is under way is done first: it may be the command that starts the next daemon. */
  leaveWhenDone(): void {
    if (!this.working) this.settings.onEnd();
    this.leaving = true;
  }

  private file(name: string): string {
    return path.join(this.settings.directory, name);
  }

  /** Waits for the next launcher. */
  private listen(name = 'call'): void {
    const fd = fs.openSync(this.file(name), O_RDONLY | O_NONBLOCK);
    const socket = new net.Socket({ fd, readable: true, writable: false });
    let text = '';
    socket.on('data', (bytes) => {
      text += bytes.toString('latin1');
      if (!this.working && (text.endsWith('\n') || text.length > LONGEST_CALL)) void this.serve(Number(text));
    });
    socket.on('error', () => this.settings.onEnd());
    // Nobody has the pipe open any more: the launcher has its answer, or was killed.
    socket.on('end', () => {
      if (this.working || this.spent || this.leaving || !this.settings.isCurrent()) this.settings.onEnd();
      this.openFiles ??= countOpenFiles();
      if (countOpenFiles() > this.openFiles) this.settings.onEnd();
      if (this.isUseful === false) this.settings.onEnd(true);
      socket.destroy();
      this.tidy();
      this.listen();
      fs.rmSync(this.file('busy'), { force: true });
    });
    clearTimeout(this.idle);
    this.idle = setTimeout(() => this.leave(), this.settings.patience);
  }

  /** Drops what the last launcher has not read, and its files. */
  private tidy(): void {
    const bytes = new Uint8Array(1 << 16);
    try {
      while (fs.readSync(this.pipe, bytes) > 0);
    } catch {
      // It is empty.
    }
    for (const name of fs.readdirSync(this.settings.directory))
      if (name.startsWith('text')) fs.rmSync(this.file(name), { force: true });
  }

  /** Ends, unless a launcher is just asking. */
  private leave(): void {
    try {
      fs.writeFileSync(this.file('busy'), '', { flag: 'wx' });
    } catch {
      return;
    }
    this.settings.onEnd();
  }

  private async serve(pid: number): Promise<void> {
    clearTimeout(this.idle);
    this.working = true;
    const answerPath = this.file('answer');
    const answer = new Answer({
      pipe: this.pipe,
      textFile: this.file('text'),
      isWanted: () => waits(pid, answerPath),
      onGone: () => this.settings.onEnd(),
    });
    try {
      if (!waits(pid, answerPath)) this.settings.onEnd();
      const isNeighbour = standing(pid) === this.own;
      this.isUseful ??= isNeighbour;
      const caller = isNeighbour && this.settings.isCurrent() ? callerOf(pid) : undefined;
      if (caller !== undefined && this.knows(caller)) await this.run(caller, answer);
      else answer.decline();
    } catch (error) {
      // Either the launcher has ended while it was looked at, or the fault is here: the daemon's log has it then.
      if (waits(pid, answerPath)) process.stderr.write(`resident: ${String(error)}\n`);
      this.settings.onEnd();
    }
    this.working = false;
  }

  /**
   * Another installation, or another host of this machine, has a resident of its own. A run directory that others got into
   * meanwhile is for the command itself to refuse.
   */
  private knows({ launcher, env }: Caller): boolean {
    const { directory, runDirectory, launchers } = this.settings;
    const isHost = runDirectoryPath(env) === runDirectory;
    return isHost && launcherDirectory(launcher) === launchers && isOurs(directory);
  }

  private async run(caller: Caller, answer: Answer): Promise<void> {
    process.chdir(`/proc/${caller.pid}/cwd`);
    process.umask(caller.umask);
    const program = path.basename(fs.realpathSync(caller.launcher));
    const names = { launchers: this.settings.launchers, answerPath: this.file('answer') };
    const work = runProgram(program, path.basename(caller.launcher), caller, answer, names);
    const code = await work.catch((error: unknown) => {
      if (error instanceof NotHere && answer.isOpen) return undefined;
      const reason = error instanceof Error ? (error.stack ?? error.message) : String(error);
      answer.say('stderr', `${program}: internal error: ${reason}\n`);
      return INTERNAL_ERROR;
    });
    // Before the launcher ends: the next command may want the same disk.
    forgetEverything();
    process.chdir('/');
    this.spent = holdsLocks();
    if (code === undefined) answer.decline();
    else answer.end(code);
  }
}

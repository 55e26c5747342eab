/** Helper programs, as the kernel's usermode helper runs them (engine.md 13.1). */
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { type Helpers, type HelperWaiter } from '../../engine/ports';
import { publishHelper } from '../module-files/helper-parameter';
import { ConfiguredHandlers } from './configured-handlers';
import { type InputQueue } from '../network/input-queue';

/** Programs started and not yet at an end. More only wait for each other's processor time. */
const AT_A_TIME = 8;
/** One that runs for longer than this waits for something, perhaps for what another one is to do: it does not count. */
const BUSY_MS = 3000;

/** What runs instead of `/sbin/drbdadm`, which may be the real one and knows nothing of this daemon. */
export interface OwnHelper {
  /** Our drbdadm, run by this Node. */
  readonly launcher: string;
  readonly runDirectory: string;
  /** Variables that tell drbdadm, and handlers, which host they are on. */
  readonly environment: Readonly<Record<string, string>>;
}

/** What a lab says of its hosts comes last. */
const PASSED_ON = [
  'UDRBD_CONFIG',
  '__DRBD_NODE__',
  'UDRBD_LAB',
  'UDRBD_DEVICE',
  'UDRBD_BLOCK_DEVICES',
  'UDRBD_DEVICE_DIR',
];

/** Where drbdadm is: `bin/` next to the bundle, or of the source tree. */
export function ownHelper(runDirectory: string, environment: NodeJS.ProcessEnv): OwnHelper | undefined {
  const candidates = ['..', '../..'].map((up) => path.resolve(__dirname, up, 'bin', 'drbdadm'));
  const launcher = candidates.find((candidate) => fs.existsSync(candidate));
  if (launcher === undefined) return undefined;
  const passed: Record<string, string> = { UDRBD_RUN_DIR: runDirectory };
  for (const name of PASSED_ON) {
    const value = environment[name];
    if (value !== undefined) passed[name] = value;
  }
  return { launcher, runDirectory, environment: passed };
}

/**
 * The kernel's helpers find programs in four folders. What handlers call there (drbdadm, drbdsetup) may be the real one and
 * knows nothing of this daemon, so ours come first. They want Node: where that lies elsewhere (/usr/local, a folder of the
 * user) its own folder comes last.
 */
function searchPath(searched: string | undefined, own: OwnHelper | undefined): string {
  const folders = searched === undefined ? [] : searched.split(':');
  if (own !== undefined) folders.unshift(path.dirname(own.launcher));
  const node = path.dirname(process.execPath);
  return (folders.includes(node) ? folders : [...folders, node]).join(':');
}

const signalNumber = (name: string): number =>
  Object.entries(os.constants.signals).find(([signal]) => signal === name)?.[1] ?? 9;

export class UsermodeHelpers implements Helpers {
  private readonly initial: string;
  private readonly ours: OwnHelper | undefined;
  private parameter = (): string | undefined => undefined;
  private readonly configured = new ConfiguredHandlers();
  private busy = 0;
  private readonly waiting: (() => void)[] = [];

  /** `helper`: a program, `disabled`, or our own drbdadm. */
  constructor(
    private readonly queue: InputQueue,
    helper: string | OwnHelper,
  ) {
    this.ours = typeof helper === 'string' ? undefined : helper;
    this.initial = typeof helper === 'string' ? helper : helper.launcher;
  }

  /** From now on the program is the one that the parameter's file in this run directory names. */
  publish(runDirectory: string): void {
    this.parameter = publishHelper(runDirectory, this.initial);
  }
  get program(): string {
    return this.parameter() ?? this.initial;
  }
  private get own(): OwnHelper | undefined {
    return this.program === this.initial ? this.ours : undefined;
  }

  /** A resource that came from no configuration has no handlers: our drbdadm could only complain. */
  private hasHandler(command: string, resourceName: string): boolean {
    const { own } = this;
    if (own === undefined) return true;
    const registered = path.join(own.runDirectory, `drbd-resource-${resourceName}.conf`);
    const file = own.environment['UDRBD_CONFIG'] ?? registered;
    if (file === registered && !fs.existsSync(file)) return false;
    return this.configured.mayHave(file, command);
  }

  run(
    command: string,
    resourceName: string,
    environment: Readonly<Record<string, string>>,
    waiter: HelperWaiter,
  ): void {
    let told = false;
    const done = (exitCode: number, rawStatus: number): void => {
      if (told) return;
      told = true;
      this.queue.later(() => waiter.onHelperDone(exitCode, rawStatus));
    };
    if (this.program === 'disabled' || !this.hasHandler(command, resourceName)) {
      done(0, 0);
      return;
    }
    this.inTurn((ended) => {
      this.start([command, resourceName], environment, (exitCode, rawStatus) => {
        ended();
        done(exitCode, rawStatus);
      });
    });
  }

  /** Calls `start` when few enough are at work; it calls back at the end. */
  private inTurn(start: (ended: () => void) => void): void {
    if (this.busy >= AT_A_TIME) {
      this.waiting.push(() => this.inTurn(start));
      return;
    }
    this.busy++;
    let counts = true;
    const ended = (): void => {
      clearTimeout(timer);
      if (!counts) return;
      counts = false;
      this.busy--;
      this.waiting.shift()?.();
    };
    const timer = setTimeout(ended, BUSY_MS).unref();
    start(ended);
  }

  private start(
    words: readonly string[],
    environment: Readonly<Record<string, string>>,
    done: (exitCode: number, rawStatus: number) => void,
  ): void {
    const { own } = this;
    const program = own === undefined ? this.program : process.execPath;
    const args = own === undefined ? [] : [own.launcher];
    try {
      const child = spawn(program, [...args, ...words], {
        cwd: '/',
        env: { ...environment, PATH: searchPath(environment['PATH'], own), ...own?.environment },
        stdio: ['ignore', 'ignore', 'inherit'],
      });
      // A program that cannot be started raises no objection.
      child.on('error', () => done(0, 0));
      child.on('exit', (code, signal) => {
        if (signal !== null) done(0, signalNumber(signal));
        else done(code ?? 0, (code ?? 0) << 8);
      });
    } catch {
      done(0, 0);
    }
  }
}

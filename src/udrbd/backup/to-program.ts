/** A backup that a program reads from the NBD exports, in any order and as often as it likes. */
import { type ChildProcess, spawn } from 'node:child_process';
import { imageSocketPath } from '../../control/channel/backup-line';
import { SetupError } from '../setup-error';
import { type Destination } from './destination';
import { exitOf } from './guardian';
import { type Subject } from './subject';

/** Milliseconds between SIGTERM and SIGKILL. */
const PATIENCE = 5000;

const uriOf = (socket: string): string =>
  `nbd+unix:///?socket=${socket.split('/').map(encodeURIComponent).join('/')}`;

export class ToProgram implements Destination {
  readonly name: string;
  private readonly words: readonly string[];
  private readonly variables: Record<string, string> = {};
  private running: { readonly child: ChildProcess; readonly exit: Promise<unknown> } | undefined;

  constructor({ directory, devices, resource }: Subject, [name = '', ...words]: readonly string[]) {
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

  async read(): Promise<void> {
    const child = spawn(this.name, this.words, {
      stdio: 'inherit',
      env: { ...process.env, ...this.variables },
    });
    const exit = exitOf(child);
    this.running = { child, exit };
    const problem = await exit;
    if (problem !== undefined) throw new SetupError(`${this.name} ${problem}`);
  }
  commit(): Promise<void> {
    return Promise.resolve();
  }
  async abort(): Promise<string> {
    const { running } = this;
    if (running === undefined) return `${this.name} was not run`;
    running.child.kill();
    const timer = setTimeout(() => running.child.kill('SIGKILL'), PATIENCE);
    await running.exit;
    clearTimeout(timer);
    return `Discard what ${this.name} has written`;
  }
}

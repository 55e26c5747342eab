/** Somebody who types `udrbd lab` commands. His labs are in a folder of his own. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { defaultDirectory } from '../../src/lab/places';
import { Running } from '../running';
import { daemonsBelow } from './cluster';
import { LabDriver } from './lab-driver';

export const program = path.resolve(__dirname, '../../bin/udrbd');

export interface Ended {
  readonly code: number | null;
  readonly text: string;
}
export const endOf = async (run: Running): Promise<Ended> => ({ code: await run.status, text: run.output });

export class LabUser extends LabDriver {
  readonly folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-user-'));
  private readonly variables = { ...process.env, XDG_STATE_HOME: this.folder, TMPDIR: this.folder };
  protected readonly directory = defaultDirectory(this.variables);

  /** Any program, in the user's folder. */
  spawn(words: readonly string[], env: NodeJS.ProcessEnv = {}): Running {
    return new Running(words, {
      cwd: this.folder,
      env: { ...this.variables, ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
  }
  start(words: readonly string[], env: NodeJS.ProcessEnv = {}): Running {
    return this.spawn([process.execPath, program, 'lab', ...words], env);
  }
  /** Runs `udrbd lab ...` to its end. */
  attempt(...words: readonly string[]): Promise<Ended> {
    return endOf(this.start(words));
  }
  /** What a command says that has to succeed. */
  async must(...words: readonly string[]): Promise<string> {
    const { code, text } = await this.attempt(...words);
    if (code !== 0) throw new Error(`udrbd lab ${words.join(' ')}: exit code ${code}\n${text}`);
    return text;
  }
  /** Waits until the lab has it; CI has slow processors. */
  async until(...conditions: readonly string[]): Promise<void> {
    await this.must('wait', '--timeout', '60s', ...conditions.flatMap((condition) => ['--for', condition]));
  }
  /** Ends the labs that tests have left, and looks that nothing else is. */
  async leave(...names: readonly string[]): Promise<void> {
    for (const name of names) await this.must('down', name);
    const left = daemonsBelow(this.folder);
    fs.rmSync(this.folder, { recursive: true });
    if (left.length > 0) throw new Error(`daemons are left: ${left.join(' ')}`);
  }
}

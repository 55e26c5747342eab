/** A program in a real terminal: tmux has it, types and reads the screen. */
import { execFileSync, spawnSync } from 'node:child_process';
import { until } from '../until';
import { areInstalled } from '../programs';

export const hasTerminal = areInstalled('tmux');

export class Terminal {
  private readonly server: string;

  constructor(columns: number, rows: number, env: NodeJS.ProcessEnv, words: readonly string[]) {
    this.server = `udrbd-${process.pid}-${columns}-${rows}`;
    const size = ['-x', String(columns), '-y', String(rows)];
    const session = ['-f', '/dev/null', 'new-session', '-d', ...size, ...words];
    execFileSync('tmux', ['-L', this.server, ...session], { env: { ...env, TERM: 'xterm-256color' } });
  }

  lines(): readonly string[] {
    return this.capture().replace(/\n$/, '').split('\n');
  }
  /** The screen with what makes it coloured or bold. */
  capture(...options: readonly '-e'[]): string {
    return execFileSync('tmux', ['-L', this.server, 'capture-pane', '-p', ...options], { encoding: 'utf8' });
  }

  /** The screen once that is on it. A frame arrives in pieces, so lines below the match may be those of the last frame. */
  async shows(wanted: RegExp): Promise<readonly string[]> {
    let lines: readonly string[] = [];
    await until(
      () => `${String(wanted)} on the screen:\n${lines.join('\n')}`,
      () => wanted.test((lines = this.lines()).join('\n')),
      120_000,
    );
    return lines;
  }

  /** Names of keys as tmux has them, or text. */
  type(...keys: readonly string[]): void {
    execFileSync('tmux', ['-L', this.server, 'send-keys', ...keys]);
  }

  close(): void {
    spawnSync('tmux', ['-L', this.server, 'kill-server']);
  }
}

/** A program that a test has started, and what it has said so far. */
import { type ChildProcess, spawn, type SpawnOptions } from 'node:child_process';

export class Running {
  stdout = '';
  stderr = '';
  /** Both streams, in the order of arrival. */
  output = '';
  readonly child: ChildProcess;
  /** null after a signal. */
  readonly status: Promise<number | null>;

  constructor([program = '', ...words]: readonly string[], options: SpawnOptions = {}) {
    this.child = spawn(program, words, options);
    for (const stream of ['stdout', 'stderr'] as const)
      this.child[stream]?.setEncoding('utf8').on('data', (text: string) => {
        this[stream] += text;
        this.output += text;
      });
    this.status = new Promise((resolve, reject) => this.child.on('close', resolve).on('error', reject));
  }
  async ended(): Promise<{ status: number | null; stdout: string; stderr: string }> {
    return { status: await this.status, stdout: this.stdout, stderr: this.stderr };
  }
}

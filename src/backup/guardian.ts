/** A shell in a session of its own that cleans up when this process fails or dies, even by SIGKILL: it sees its input end. */
import { type Started, startProgram } from '../program/run-to-end';

export class Guardian {
  private readonly shell: Started;

  /** `script` gets `values` as $1 and so on. The descriptor `held` stays open until `letGo`, or as long as the shell lives. */
  constructor(script: string, values: readonly string[], held?: number) {
    const waiting = `trap '' HUP INT TERM; while read -r word; do [ "$word" ] || exit; exec 3>&-; done`;
    this.shell = startProgram(['/bin/sh', '-c', `${waiting}; ${script}`, 'udrbd', ...values], {
      stdio: ['pipe', 'ignore', 'ignore', held ?? 'ignore'],
      detached: true,
    });
  }

  letGo(): void {
    this.shell.stdin?.write('close\n');
  }
  async dismiss(): Promise<void> {
    this.shell.stdin?.end('\n');
    await this.shell.ended;
  }
  async cleanUp(): Promise<void> {
    this.shell.stdin?.end();
    await this.shell.ended;
  }
}

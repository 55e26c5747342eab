/** The explorer's cluster manager, for one host with a real daemon. It never promotes by force. */
import { hostState } from '../../src/lab/daemons';
import { askDaemon } from '../../src/lab/in-this-process';
import { type Lab } from '../../src/lab/lab';
import { deviceSocket, type LabHost } from '../../src/lab/lab-host';
import { type RandomStream } from '../../src/simulation/world/random-stream';
import { pause } from '../until';
import { Application } from './application';
import { type WrittenBlocks } from './written-blocks';

export interface Surroundings {
  readonly lab: Lab;
  readonly blocks: WrittenBlocks;
  readonly random: RandomStream;
  readonly failures: string[];
  log(line: string): void;
}

export class Promoter {
  private isOn = false;
  private running: Promise<void> = Promise.resolve();
  private application: Application | undefined;

  /** `delay`: milliseconds that it leaves to the others before it promotes. */
  constructor(
    private readonly around: Surroundings,
    private readonly host: LabHost,
    private readonly delay: number,
  ) {}

  start(): void {
    this.isOn = true;
    this.running = this.run();
  }
  /** With `abandons` it does not wait for I/O that hangs. */
  async stop(abandons = false): Promise<void> {
    this.isOn = false;
    if (abandons) this.application?.abandon();
    await this.running;
  }

  private async drbdsetup(...words: readonly string[]): Promise<string | undefined> {
    if (hostState(this.host) !== 'up') return undefined;
    const { exitCode, stdout } = await askDaemon(this.around.lab, this.host, ...words);
    return exitCode === 0 ? stdout : undefined;
  }
  private async run(): Promise<void> {
    const { name } = this.host;
    while (this.isOn) {
      await pause(this.delay);
      const events = (await this.drbdsetup('events2', '--now', 'r0')) ?? '';
      if (/^exists resource .*role:Primary/m.test(events)) await this.drbdsetup('secondary', 'r0');
      if (!events.includes('may_promote:yes') || (await this.drbdsetup('primary', 'r0')) === undefined)
        continue;
      this.around.log(`${name} is promoted`);
      await this.serve().catch((error: unknown) => this.around.log(`${name}: ${String(error)}`));
      this.application?.abandon();
      await this.drbdsetup('secondary', 'r0');
    }
  }
  private serve(): Promise<void> {
    const { around, host } = this;
    this.application = new Application(deviceSocket(host, 0), around.blocks, around.random, (what) => {
      const failure = `${host.name} is Primary, and ${what}`;
      around.log(failure);
      around.failures.push(failure);
    });
    return this.application.run(() => this.isOn);
  }
}

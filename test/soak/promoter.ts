/** The explorer's cluster manager and application, for one host with a real daemon. It never promotes by force. */
import { hostState } from '../../src/lab/daemons';
import { askDaemon } from '../../src/lab/in-this-process';
import { type Lab } from '../../src/lab/lab';
import { deviceSocket, type LabHost } from '../../src/lab/lab-host';
import { NbdClient } from '../../src/lab/nbd-client';
import { type RandomStream } from '../../src/simulation/world/random-stream';
import { pause } from '../until';
import { BLOCK_BYTES, bytesOf, type WrittenBlocks } from './written-blocks';

const WRITES_PER_FLUSH = 8;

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
  private client: NbdClient | undefined;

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
    if (abandons) this.client?.abandon();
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
      this.client?.abandon();
      await this.drbdsetup('secondary', 'r0');
    }
  }
  private async serve(): Promise<void> {
    const { blocks, random, failures } = this.around;
    const client = (this.client = await NbdClient.open(deviceSocket(this.host, 0)));
    const check = blocks.checker();
    const wrong = check(await client.read(0, blocks.count * BLOCK_BYTES));
    if (wrong !== undefined) failures.push(`${this.host.name} is Primary, and ${wrong}`);
    while (this.isOn) {
      const versions = new Map<number, number>();
      for (let count = 0; count < WRITES_PER_FLUSH; count++) {
        const [block, version] = [random.below(blocks.count), blocks.nextVersion()];
        await client.write(block * BLOCK_BYTES, bytesOf(block, version));
        versions.set(block, version);
      }
      await client.flush();
      blocks.noteFlushed(versions);
      await pause(random.below(20));
    }
    await client.close();
  }
}

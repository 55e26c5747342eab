/** The pod on each node. It serves no I/O: it copies the release, has the node run it, and tells how that went. */
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { runToEnd } from '../../program/run-to-end';
import { ControlClient } from '../../channel/client';
import { isServed } from '../../host-files/host-lock';
import { errorMessage } from '../../program/system-error';
import { RUN_DIRECTORY, say, SYSTEM_PATH } from '../node-facts';
import { ownLibatomic, placeRelease, releaseName, releasesIn } from '../release';
import { NODE_ROOT, whyUnsupported } from './platform';
import { type NodeStatus } from './status-server';

/** Milliseconds: between two looks, before a step that failed is tried again, and for an answer of the daemon. */
const [LOOK, AGAIN, PATIENCE] = [500, 5000, 10_000];
/** Milliseconds for Piraeus's pods to go, of the 30 s that the kubelet gives this one. */
const LINGER = 20_000;

export class Installer {
  private readonly release: string;
  private stage: NodeStatus['stage'] = 'installing';
  private problem: string | undefined;
  /** One for all questions: the daemon takes many connections for many commands, and starts its resident process. */
  private client: ControlClient | undefined;

  constructor(
    private readonly directory: string,
    private readonly uninstallFile: string,
    private readonly settings: readonly string[],
  ) {
    this.release = path.join(releasesIn(directory), releaseName());
  }

  async run(): Promise<never> {
    for (;;) {
      try {
        await this.step();
        this.problem = undefined;
        await pause(LOOK);
      } catch (error) {
        if (this.problem !== errorMessage(error)) say(`${errorMessage(error)}\nTrying again.`);
        this.problem = errorMessage(error);
        await pause(AGAIN);
      }
    }
  }

  private async step(): Promise<void> {
    const isUnwanted = fs.readFileSync(this.uninstallFile, 'utf8').trim() === 'yes';
    const refusal = isServed(RUN_DIRECTORY) ? undefined : whyUnsupported(NODE_ROOT);
    if (this.stage === 'removed') {
      // The folders that this container has mounted are gone; the next one gets new ones.
      if (!isUnwanted) process.exit(0);
    } else if (isUnwanted) {
      if (refusal === undefined) await this.onNode('udrbd-node', 'uninstall-here', this.directory);
      this.stage = 'removed';
      process.once('SIGTERM', () => setTimeout(() => this.leave(), LINGER));
    } else if (this.stage === 'installing' || !isServed(RUN_DIRECTORY)) {
      if (refusal !== undefined) throw new Error(refusal);
      await this.onNode('udrbd-node', 'install-here', this.directory, ...this.settings);
      this.stage = 'installed';
    }
  }

  /** Piraeus's containers end with the daemon. Until their pods are deleted, each restart makes their mount's source anew, with a socket in it. */
  private leave(): void {
    const isInstalledAgain = fs.existsSync(NODE_ROOT + this.directory) || isServed(NODE_ROOT + RUN_DIRECTORY);
    if (!isInstalledAgain) fs.rmSync(NODE_ROOT + RUN_DIRECTORY, { recursive: true, force: true });
    process.exit(0);
  }

  udrbd(...words: readonly string[]): Promise<void> {
    return this.onNode('udrbd', ...words);
  }

  private async onNode(program: string, ...words: readonly string[]): Promise<void> {
    placeRelease(this.release);
    const enter = ['--target', '1', '--mount', '--uts', '--ipc', '--net', '--cgroup'];
    // The image's Node: pages of the release's would be charged to this pod, and the daemon locks them in memory.
    const command = [`/proc/${process.pid}/exe`, `${this.release}/bin/${program}`];
    const libatomic = ownLibatomic();
    const env = { PATH: SYSTEM_PATH, LD_PRELOAD: libatomic && `/proc/${process.pid}/root${libatomic}` };
    const { exitCode, stdout, stderr } = await runToEnd(['nsenter', ...enter, ...command, ...words], { env });
    process.stdout.write(stdout);
    const hint = [126, 127].includes(exitCode) ? '\nThe node needs glibc 2.28 or newer and libstdc++.' : '';
    if (exitCode !== 0) throw new Error(`${stderr.trim() || `${words[0]}: exit code ${exitCode}`}${hint}`);
  }

  async status(): Promise<NodeStatus> {
    const resources = await this.resources().catch(() => undefined);
    return { stage: this.stage, problem: this.problem, answers: this.client?.usable === true, resources };
  }
  async resources(): Promise<readonly string[]> {
    if (this.client?.usable !== true) {
      if (!isServed(RUN_DIRECTORY)) return [];
      this.client = (await ControlClient.open(RUN_DIRECTORY)).client;
    }
    return (await this.client.dump(undefined, PATIENCE)).map(({ name }) => name);
  }
}

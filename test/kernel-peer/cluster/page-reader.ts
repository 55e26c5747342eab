/** Follows a section of docs/kernel-peer.md on a cluster, while the Primary keeps writing. */
import { pageText, type Step, stepsOf } from '../../clients/page-steps';
import { until } from '../../until';
import { PATIENT_NET, section } from '../drbd84/resource';
import { type Cluster } from './cluster';
import { KiB, MiB, type Piece } from './node';

type Typing = Extract<Step, { kind: 'type' }>;

/** What installing and removing the package amount to; test/install and test/clients try the package itself. */
const PACKAGE_COMMANDS = new Map([
  ['apt install -y ./udrbd_*.deb', 'udrbd'],
  ['apt remove -y udrbd', 'kernel'],
] as const);

export class PageReader {
  /** The section's drbd.conf, with timeouts for an emulated kernel. */
  readonly configuration: string;
  /** What was written between the commands. */
  readonly written: Piece[] = [];
  /** The size of every resync in KiB, as its target logged it. */
  readonly resyncs: number[] = [];
  private readonly steps: readonly Typing[];
  private primary: string | undefined = 'alpha';

  constructor(
    private readonly cluster: Cluster,
    heading: string,
  ) {
    const text =
      pageText('docs/kernel-peer.md')
        .split(/^## /m)
        .find((part) => part.startsWith(heading)) ?? '';
    const [, configuration = ''] = /```conf\n([^]*?)```/.exec(text) ?? [];
    this.configuration = configuration.replace('{', `{ ${section('net', PATIENT_NET)}`);
    this.steps = stepsOf(text).filter((step) => step.kind === 'type');
  }

  /** Returns the number of commands. */
  async follow(): Promise<number> {
    let commands = 0;
    for (const { nodes, script, prints } of this.steps)
      for (const name of nodes) {
        const lines = script.split('\n').filter((line) => /^[^#]/.test(line));
        const printed = async (): Promise<boolean> => {
          let output = '';
          for (const line of lines) output += await this.type(name, line);
          return prints.every((line) => `\n${output}`.includes(`\n${line}`));
        };
        // The page tells its reader to wait for this status.
        if (lines[0] === 'drbdadm status r0') await until(`${name} prints ${prints}`, printed, 180_000);
        else expect([script, await printed()]).toEqual([script, true]);
        commands += lines.length;
      }
    return commands;
  }
  async noteResyncs(name: string): Promise<void> {
    const node = this.cluster.node(name);
    for (const [, size] of (await node.log()).matchAll(/Began resync as SyncTarget \(will sync (\d+) KB/g))
      this.resyncs.push(Number(size));
    await node.clearLog();
  }

  private async type(name: string, line: string): Promise<string> {
    const software = [...PACKAGE_COMMANDS].find(([command]) => command === line)?.[1];
    if (software !== undefined) {
      await this.cluster.start(name, software);
      return '';
    }
    const atTerminal = `printf 'yes\\nyes\\n' | script -qec '${line}' /dev/null`;
    const output = await this.cluster.node(name).sh(line.includes('create-md') ? atTerminal : line);
    if (line === 'drbdadm secondary r0') this.primary = undefined;
    if (line === 'drbdadm primary r0') this.primary = name;
    if (line === 'drbdadm down r0') await this.noteResyncs(name);
    if (/^drbdadm (down|up|primary)/.test(line)) await this.write();
    return output;
  }
  private async write(): Promise<void> {
    if (this.primary === undefined) return;
    const number = this.written.length;
    const piece = { label: `write ${number}`, offset: 12 * MiB + number * 64 * KiB, bytes: 32 * KiB };
    await this.cluster.node(this.primary).write(piece);
    this.written.push(piece);
  }
}

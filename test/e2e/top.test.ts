/** `drbdadm top` in a real terminal: many resources, narrow and wide, and what it shows of a fail-over. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { ControlServer } from '../../src/daemon/control/server';
import { type ResourceSnapshot } from '../../src/contract/snapshot';
import { ConnectionState } from '../../src/contract/states';
import { programDirectory } from '../../src/lab/lab-host';
import { sampleSnapshot } from '../contract/sample-snapshot';
import { until } from '../until';
import { Cluster } from './cluster';
import { hasTerminal, Terminal } from './terminal';

const inTerminal = hasTerminal ? describe : describe.skip;
const drbdadm = path.join(programDirectory(), 'drbdadm');

/** Number 700 has lost a peer. */
function manyResources(): readonly ResourceSnapshot[] {
  return Array.from({ length: 1000 }, (_, index) => {
    const sample = sampleSnapshot(`res${index}`);
    if (index !== 700) return sample;
    const [first, ...others] = sample.connections;
    if (first === undefined) throw new Error('the sample has no connection');
    const info = { ...first.info, connection: ConnectionState.StandAlone };
    return { ...sample, connections: [{ ...first, info }, ...others] };
  });
}

inTerminal('1,000 resources', () => {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-top-'));
  const env = { ...process.env, UDRBD_RUN_DIR: directory, __DRBD_NODE__: 'alpha' };
  let server: ControlServer | undefined;
  beforeAll(async () => {
    const snapshots = manyResources();
    const callbacks = { onRequest: () => undefined, snapshots: () => snapshots };
    server = await ControlServer.listen({ directory, nodeName: 'alpha', release: 'test' }, callbacks);
  });
  afterAll(async () => {
    await server?.close();
    fs.rmSync(directory, { recursive: true, force: true });
  });

  test('without colours, and on a terminal without a cursor', async () => {
    const plain = `TERM=vt100 NO_COLOR=1 '${drbdadm}' top; TERM=dumb '${drbdadm}' top; read -r _`;
    const terminal = new Terminal(80, 20, env, ['/bin/sh', '-c', plain]);
    try {
      await terminal.shows(/^ ! res700 [^]* q quit/m);
      // The chosen line is reversed, and nothing is coloured or bold.
      const screen = terminal.capture('-e');
      expect(screen).toContain('[7m');
      expect(screen).not.toMatch(/\[(?:1|3[0-7]|9\d)(?:;\d+)*m/);
      terminal.type('q');
      await terminal.shows(/cannot move the cursor/);
    } finally {
      terminal.close();
    }
  });

  test.each([
    [80, 24],
    [200, 50],
  ])('at %d columns: problems first, the last one a key away, and a filter', async (columns, rows) => {
    const terminal = new Terminal(columns, rows, env, [drbdadm, 'top']);
    try {
      const lines = await terminal.shows(/res700 .* disconnected from[^]* q quit/);
      expect(lines[0]).toMatch(/^alpha: 1000 resources, 1 degraded .*by problems$/);
      expect(lines[0]).toHaveLength(columns);
      expect(lines[3]).toMatch(/^ ! res700 +Secondary .* disconnected from/);
      expect(lines[4]).toMatch(/^ {3}res0 +Secondary .* ok$/);
      expect(lines[2]?.includes('OUT OF SYNC')).toBe(columns === 200);
      expect(lines).toHaveLength(rows);
      expect(lines.at(-1)).toMatch(/^Enter details .* q quit$/);
      terminal.type('End');
      await terminal.shows(/res999 /);
      terminal.type('/', 'res55', 'Enter');
      await terminal.shows(/with 'res55'.*\n.*\n.*\n(?: +res55\d? .*\n){11}\n+.* q quit$/);
    } finally {
      terminal.close();
    }
  });
});

inTerminal('a fail-over', () => {
  let cluster: Cluster;
  const terminals = new Map<80 | 200, Terminal>();
  beforeAll(async () => {
    cluster = await Cluster.ready(2);
    const env = cluster.env(1);
    for (const columns of [80, 200] as const)
      terminals.set(columns, new Terminal(columns, 30, env, [drbdadm, 'top', '--lab']));
  });
  afterAll(async () => {
    for (const terminal of terminals.values()) terminal.close();
    await cluster.destroy();
  });
  const shown = async (narrow: RegExp, wide = narrow): Promise<void> => {
    await terminals.get(80)?.shows(narrow);
    await terminals.get(200)?.shows(wide);
  };
  const type = (...keys: readonly string[]): void => {
    for (const terminal of terminals.values()) terminal.type(...keys);
  };

  test('who has the device open, who is gone, who took over, and how both hosts are linked', async () => {
    const client = await cluster.open(0);
    await client.write(0, Buffer.alloc(4096, 1));
    await shown(
      /alpha r0 +Primary +yes +UpToDate +1\/1 +ok\n.* beta +r0 +Secondary .* 1\/1 alpha +ok/,
      /alpha r0 +Primary +\S+:\d+ +UpToDate +1\/1 +yes .* ok\n/,
    );
    type('Enter');
    await shown(/\| alpha +\|=+ Connected =+\| beta [^]*\/dev\/drbd0 is open: \S+ \(pid \d+\) writes, since/);
    type('Escape');
    await cluster.kill(0);
    await client.close().catch(() => undefined);
    await shown(/no daemon on alpha[^]* ! beta r0 +Secondary +UpToDate +0\/1 .*waits for alpha/);
  });

  test('a command for another host that does not answer is not run; one that is run here', async () => {
    const terminal = terminals.get(80);
    if (terminal === undefined) throw new Error('no terminal');
    // The line that is chosen is the only one left: its commands are offered, and one is run.
    terminal.type('a');
    await terminal.shows(/r0 on beta\n> on alpha: drbdadm why r0\n[^]*To be typed on alpha/);
    const marked = (): string | undefined => terminal.lines().find((line) => line.startsWith('> '));
    for (let line = marked(); line !== '> drbdadm primary r0'; line = marked()) {
      const former = line;
      terminal.type('Down');
      await until('the next command is marked', () => ![former, undefined].includes(marked()));
    }
    terminal.type('Enter');
    await terminal.shows(/Run 'drbdadm primary r0' on beta\? y: yes/);
    terminal.type('y');
    await terminal.shows(/Enter: go back/);
    terminal.type('Enter');
    await shown(/beta +r0 +Primary .* 0\/1 .*waits for alpha/);
    type('Enter');
    await shown(/\| beta +\|[- ]+Connecting[- ]+\| alpha[^]*\* waits for alpha/);
    type('q');
  });

  test('status points to why on a terminal, and says to a pipe what it always said', async () => {
    const env = cluster.env(1);
    const shell = new Terminal(90, 20, env, ['/bin/sh', '-c', `'${drbdadm}' status; read -r _`]);
    try {
      await shell.shows(/alpha connection:Connecting[^]*'drbdadm why r0' explains the cause/);
    } finally {
      shell.close();
    }
    const piped = await cluster.ask(1, 'drbdadm', 'status');
    expect(`${piped.stdout}${piped.stderr}`).not.toContain('drbdadm why');
  });
});

/** `drbdadm status --watch` in a real terminal: it follows what changes until it is told to end. The daemon is played. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { ControlServer } from '../../src/daemon/control/server';
import { type ResourceSnapshot } from '../../src/contract/snapshot';
import { Role } from '../../src/contract/states';
import { programDirectory } from '../../src/lab/lab-host';
import { sampleSnapshot } from '../contract/sample-snapshot';
import { hasTerminal, Terminal } from './terminal';

const inTerminal = hasTerminal ? describe : describe.skip;

inTerminal('status --watch', () => {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-watch-'));
  const env = { ...process.env, UDRBD_RUN_DIR: directory, __DRBD_NODE__: 'alpha' };
  let role: Role = Role.Secondary;
  const snapshot = (): ResourceSnapshot => {
    const sample = sampleSnapshot('r0');
    return { ...sample, info: { ...sample.info, role } };
  };
  let server: ControlServer | undefined;
  beforeAll(async () => {
    const callbacks = { onRequest: () => undefined, snapshots: () => [snapshot(), sampleSnapshot('r1')] };
    server = await ControlServer.listen({ directory, nodeName: 'alpha', release: 'test' }, callbacks);
  });
  afterAll(async () => {
    await server?.close();
    fs.rmSync(directory, { recursive: true, force: true });
  });

  test.each([
    [100, '--watch', /^r0 role:Secondary\n[^]*^r1 role:Secondary$/m, /^r0 role:Primary$/m],
    [120, '--watch --short', /^ +r0 +Secondary .* ok\n +r1 +Secondary .* ok$/m, /^ +r0 +Primary .* ok$/m],
  ])('%d columns, %s: a change appears by itself, q ends it', async (columns, options, first, changed) => {
    role = Role.Secondary;
    const script = `'${path.join(programDirectory(), 'drbdadm')}' status ${options}; echo "ended with $?"; read -r _`;
    const terminal = new Terminal(columns, 30, env, ['/bin/sh', '-c', script]);
    try {
      await terminal.shows(first);
      role = Role.Primary;
      await terminal.shows(changed);
      terminal.type('q');
      await terminal.shows(/^ended with 0$/m);
    } finally {
      terminal.close();
    }
  });
});

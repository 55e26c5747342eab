/** What a caller has a command ignore, as nohup(1) does, it ignores: the same as the real tools. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { Cluster } from './cluster';

let cluster: Cluster;
beforeAll(async () => {
  cluster = await Cluster.create(1);
  await cluster.run(0, 'drbdsetup', 'new-resource', 'r0', '0');
  // Without a volume there is no peer device to wait for: wait-connect would end at once, in a race with the signals.
  await cluster.run(0, 'drbdsetup', 'new-minor', 'r0', '0', '0');
  await cluster.run(0, 'drbdsetup', 'new-peer', 'r0', '1', '--_name=beta');
  // Nobody waits for a peer that nobody looks for.
  const { address, port } = cluster.host(0);
  await cluster.run(0, 'drbdsetup', 'new-path', 'r0', '1', `${address}:${port}`, `${address}:${port + 1}`);
  await cluster.run(0, 'drbdsetup', 'connect', 'r0', '1');
});
afterAll(() => cluster.destroy());

/** Which of the signals ended a command that had begun to speak, or what it said when none did. */
async function endedBy(script: string, ...signals: readonly NodeJS.Signals[]): Promise<unknown> {
  const child = spawn('/bin/sh', ['-c', script], {
    env: cluster.env(0),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let complaint = '';
  child.stderr.on('data', (bytes) => (complaint += bytes));
  const ended = once(child, 'close');
  await once(child.stdout, 'data');
  for (const signal of signals) child.kill(signal);
  const [code, signal] = await ended;
  return signal ?? `exit code ${code}: ${complaint}`;
}

test('wait-connect waits in this setup, so only a signal can end it', async () => {
  const { exitCode } = await cluster.ask(0, 'drbdsetup', 'wait-connect-resource', 'r0', '--wfc-timeout=1');
  expect(exitCode).toBe(5);
});

test.each(['drbdsetup events2', 'drbdadm -v wait-connect r0'])('%s', async (command) => {
  expect(await endedBy(`exec ${command}`, 'SIGHUP')).toBe('SIGHUP');
  expect(await endedBy(`trap '' HUP; exec ${command}`, 'SIGHUP', 'SIGTERM')).toBe('SIGTERM');
  expect(await endedBy(`trap '' HUP INT; exec ${command}`, 'SIGHUP', 'SIGINT', 'SIGTERM')).toBe('SIGTERM');
});

test('a back end that is another program has the default actions, and outlives a drbdadm that is killed', async () => {
  const program = path.join(cluster.lab.directory, 'other');
  // The 33rd word is what it ignores.
  const script = `#!/bin/sh\nset -- $(cat /proc/$$/stat)\nshift 32\necho "$$ $1"\nexec sleep 60\n`;
  fs.writeFileSync(program, script, { mode: 0o755 });
  const child = spawn('/bin/sh', ['-c', `trap '' HUP; exec drbdadm -s ${program} wait-connect r0`], {
    env: cluster.env(0),
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const [said] = (await once(child.stdout, 'data')) as [Buffer];
  const [pid = 0, ignored] = said.toString().split(' ').map(Number);
  expect(ignored).toBe(0);
  child.kill('SIGKILL');
  await once(child, 'exit');
  // Throws if it is gone.
  process.kill(pid, 'SIGTERM');
});

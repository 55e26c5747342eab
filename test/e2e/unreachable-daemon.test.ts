/** A daemon that lives and cannot be asked is not taken for none: its devices go on serving. */
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { until } from '../until';
import { Cluster, daemonsBelow } from './cluster';

let cluster: Cluster;
beforeEach(async () => {
  cluster = await Cluster.create(1);
  await cluster.run(0, 'drbdadm', 'create-md', 'r0');
  await cluster.run(0, 'drbdadm', 'up', 'r0');
  await cluster.run(0, 'drbdadm', 'primary', '--force', 'r0');
});
afterEach(() => cluster.destroy());

test('every tool fails while the control socket is gone, and works when the daemon has made it again', async () => {
  const { disk, runDirectory } = cluster.host(0);
  const daemon = cluster.daemon(0);
  const before = fs.readFileSync(disk);
  // It cannot make its socket again before all have been tried.
  process.kill(daemon, 'SIGSTOP');
  try {
    fs.rmSync(path.join(runDirectory, 'control.sock'));
    const commands = [
      ['drbdadm', 'secondary', 'r0'],
      ['drbdadm', 'down', 'r0'],
      ['drbdadm', 'adjust', 'r0'],
      ['drbdadm', 'role', 'r0'],
      ['drbdadm', 'create-md', '--force', 'r0'],
      ['drbdsetup', 'status'],
      ['drbdsetup', 'show'],
      ['drbdsetup', 'events2', '--now'],
      ['drbdmeta', '--force', '7', 'v09', disk, 'internal', 'wipe-md'],
    ];
    const answers = await Promise.all(commands.map((words) => cluster.ask(0, ...words)));
    for (const [index, { exitCode, stderr }] of answers.entries())
      expect([commands[index], exitCode, stderr]).toEqual([
        commands[index],
        20,
        expect.stringContaining('is running, but accepts no connection'),
      ]);
    expect(fs.readFileSync(disk).equals(before)).toBe(true);
  } finally {
    process.kill(daemon, 'SIGCONT');
  }
  await until('the daemon is found again', async () =>
    /role:Primary/.test((await cluster.ask(0, 'drbdsetup', 'status')).stdout),
  );
  expect(cluster.daemon(0)).toBe(daemon);
});

test('a daemon whose clients have its last descriptors is not taken for none, and says why', async () => {
  const { runDirectory } = cluster.host(0);
  await cluster.run(0, 'drbdadm', 'down', 'r0');
  const former = cluster.daemon(0);
  process.kill(former, 'SIGTERM');
  await until('the daemon has ended', () => daemonsBelow(cluster.lab.directory).length === 0);
  await cluster.run(0, 'prlimit', '--nofile=64', 'drbdadm', 'up', 'r0');
  await cluster.run(0, 'drbdadm', 'primary', 'r0');
  const clients = await takeAllDescriptors(path.join(runDirectory, 'drbd0.sock'));
  try {
    // Whatever the daemon had open for a while would be closed during these, and let one of them in.
    for (const command of ['secondary', 'down', 'role']) {
      const { exitCode, stderr } = await cluster.ask(0, 'drbdadm', command, 'r0');
      expect([command, exitCode, stderr]).toEqual([
        command,
        20,
        expect.stringContaining('is running, but accepts no connection'),
      ]);
    }
    expect(cluster.logs()).toContain('file descriptors are used up (limit 64)');
  } finally {
    for (const client of clients) client.destroy();
  }
  expect(await cluster.run(0, 'drbdadm', 'role', 'r0')).toBe('Primary\n');
});

/** Connects until a client gets no greeting. */
async function takeAllDescriptors(socket: string): Promise<readonly net.Socket[]> {
  const clients: net.Socket[] = [];
  for (let isGreeted = true; isGreeted && clients.length < 100;) {
    const client = net.connect(socket).on('error', () => undefined);
    clients.push(client);
    isGreeted = await new Promise((resolve) => {
      client.once('data', () => resolve(true)).once('close', () => resolve(false));
    });
  }
  return clients;
}

/** A daemon that runs out of file descriptors refuses what is new, and serves what it has. */
import { once } from 'node:events';
import net from 'node:net';
import path from 'node:path';
import { ControlClient } from '../../src/channel/control-client';
import { labConfiguration } from '../../src/lab/lab-configuration';
import { Cluster } from './cluster';
import { block } from './lab-driver';

const LIMIT = 300;
const newResource = { command: 'new-resource', resource: 'another', nodeId: 0, options: {} } as const;
let cluster: Cluster;
let manager: ControlClient;
beforeAll(async () => {
  cluster = await Cluster.create(
    2,
    (hosts) => `common { net { connect-int 1; } }\n${labConfiguration(hosts)}`,
  );
  await cluster.run(0, 'env', 'UDRBD_WORKERS=1', 'prlimit', `--nofile=${LIMIT}`, 'drbdd', '--detach');
  for (const host of [0, 1])
    await cluster.run(host, 'sh', '-c', 'drbdadm create-md --force r0 && drbdadm up r0');
  await cluster.run(0, 'drbdadm', 'primary', '--force', 'r0');
  await cluster.untilDisks(0, 'UpToDate/UpToDate');
  manager = (await ControlClient.open(cluster.host(0).runDirectory)).client;
  // It follows events, so it is never closed as idle.
  const ignore = () => undefined;
  manager.events(true, { onEvent: ignore, onDumpEnd: ignore, onOverrun: ignore, onClosed: ignore });
});
afterAll(() => {
  manager.close();
  return cluster.destroy();
});

test('clients that never leave are turned away before the last descriptor, and so is a new resource', () =>
  cluster.withDevice(0, async (device) => {
    const [leaked, answers] = [[] as net.Socket[], [] as string[]];
    for (let count = 0; count < LIMIT; count++) {
      const socket = net
        .connect(path.join(cluster.host(0).runDirectory, 'control.sock'))
        .on('error', () => undefined);
      leaked.push(socket);
      answers.push(String(await once(socket, 'data')));
      socket.write('{"type":"events","id":1,"live":true}\n');
    }
    expect(answers.at(-1)).toContain(`file descriptors are used up (limit ${LIMIT})`);
    expect((await manager.request(newResource)).infoTexts.join()).toContain('file descriptors are used up');
    await cluster.run(
      1,
      'sh',
      '-c',
      'drbdadm disconnect r0 && drbdadm connect r0 && drbdadm wait-connect r0',
    );
    await device.write(0, block(1));
    for (const socket of leaked) socket.destroy();
  }));

test('without any descriptor the daemon goes on, and its link comes back afterwards', () =>
  cluster.withDevice(0, async (device) => {
    const daemon = cluster.daemon(0);
    const limit = (soft: number) => cluster.run(0, 'prlimit', `--pid=${daemon}`, `--nofile=${soft}:`);
    await device.write(0, block(2));
    await limit(3);
    await cluster.run(1, 'drbdadm', 'disconnect', '--force', 'r0');
    await cluster.run(1, 'drbdadm', 'connect', 'r0');
    await device.write(0, block(3));
    await device.flush();
    await limit(LIMIT);
    await cluster.untilDisks(0, 'UpToDate/UpToDate');
    expect(cluster.daemon(0)).toBe(daemon);
  }));

/** What did not happen is not reported as done. Two disks and a diskless node; the tests build on each other. */
import fs from 'node:fs';
import path from 'node:path';
import { labConfiguration } from '../../src/lab/lab-configuration';
import { until } from '../until';
import { Cluster } from './cluster';
import { block, type Host } from './lab-driver';

let cluster: Cluster;
const outcome = async (host: Host, line: string): Promise<string> => {
  const { exitCode, stdout, stderr } = await cluster.ask(host, 'sh', '-c', line);
  return `${exitCode} ${stdout}${stderr}`;
};
const must = (host: Host, line: string) => cluster.run(host, 'sh', '-c', line);
const untilWell = () => Promise.all([0, 1, 2].map((host) => must(host, 'drbdadm wait-sync r0')));

beforeAll(async () => {
  const options = ['quorum=majority', 'verify-alg=sha256', 'ping-timeout=50', 'connect-int=1'];
  cluster = await Cluster.create(
    3,
    (hosts) => labConfiguration(hosts, { resources: 1, volumes: 1, options }),
    1,
  );
});
afterAll(() => cluster.destroy());

test('wait-con-int fails for a resource that is not up', async () => {
  expect(await outcome(0, 'drbdadm wait-con-int')).toMatch(/^10 .*Unknown resource/);
});

test('create-md was forgotten: the advice works', async () => {
  expect(await outcome(0, 'drbdadm up r0')).toContain("'drbdadm create-md r0', then run 'drbdadm adjust r0'");
  const why = await outcome(0, 'drbdadm why r0');
  expect(why).toContain('drbdadm create-md r0');
  expect(why.replace(/\s+/g, ' ')).not.toContain('do not run create-md');
  await must(0, 'drbdadm create-md r0');
  expect(await outcome(0, 'drbdadm up r0')).toContain("up already, at least in part: 'drbdadm adjust r0'");
  await must(0, 'drbdadm adjust r0');
  await must(1, 'drbdadm create-md r0 && drbdadm up r0');
  await must(2, 'drbdadm up r0');
  await must(0, 'drbdadm wait-connect r0');
});

test('new disks: primary names --force, and wait-sync fails', async () => {
  expect(await outcome(0, 'drbdadm primary r0')).toContain("'drbdadm primary --force r0'");
  expect(await outcome(0, 'drbdadm wait-sync r0')).toMatch(
    /^5 .*Inconsistent here, and no resync is running/,
  );
  await must(0, 'drbdadm primary --force r0');
  await untilWell();
  expect(await must(1, 'drbdadm dstate r0')).toMatch(/^UpToDate/);
});

test('verify fails where it has nothing to compare', async () => {
  expect(await outcome(2, 'drbdadm verify r0')).toMatch(/^16 [^]*Run verify on a node with a disk/);
  expect(await outcome(0, 'drbdadm verify r0:gamma')).toMatch(/^10 r0: nothing to verify/);
  await must(0, 'drbdadm verify r0 && drbdadm wait-sync r0');
});

test.each(['drbdadm dump r0', 'udrbd rehearse --help', 'udrbd lab status'])(
  '%s fails on a full disk',
  async (line) => {
    expect(await outcome(0, `${line} >/dev/full`)).toMatch(/^20 .*not all output could be written/);
  },
);

test('suspend-io refuses a node that is cut off, and goes on in the degraded rest', async () => {
  const snapshot = 'drbdadm suspend-io r0 && drbdadm resume-io r0';
  await must(1, 'drbdadm disconnect r0');
  await cluster.write(0, 0, block(1));
  expect(await outcome(1, snapshot)).toMatch(/^10 [^]*not connected to alpha, gamma/);
  expect(await must(1, 'drbdadm status')).not.toContain('suspended:user');
  expect(await outcome(0, snapshot)).toMatch(/^0 [^]*beta is not Connected/);
  expect(await outcome(2, snapshot)).toMatch(/^0 /);
  expect(await outcome(1, 'drbdadm wait-connect r0')).toMatch(/^5 .*StandAlone/);
});

test('a handler that cannot start stops the resync, and wait-sync fails', async () => {
  const parameter = path.join(cluster.host(1).runDirectory, 'usermode_helper');
  const helper = fs.readFileSync(parameter);
  cluster.editConfig(/^resource r0 \{/m, '$& handlers { before-resync-target "true"; }');
  fs.writeFileSync(parameter, '/moved/drbdadm\n');
  await must(1, 'drbdadm connect r0');
  expect(await outcome(1, 'drbdadm wait-sync r0')).toMatch(/^5 .*connection to alpha is /);
  expect(cluster.log(1)).toContain('cannot run the handler before-resync-target of r0');
  expect(fs.readFileSync(cluster.host(1).disk)[0]).toBe(0);
  fs.writeFileSync(parameter, helper);
});

test('suspend-io works on a node that is being resynced', async () => {
  await must(0, 'drbdadm pause-sync r0:beta; drbdadm adjust r0');
  await until('a paused resync', async () =>
    (await must(1, 'drbdadm adjust r0; drbdadm status')).includes('PausedSyncT'),
  );
  expect(await outcome(1, 'drbdadm suspend-io r0 && drbdadm resume-io r0')).toMatch(
    /^0 [^]*do not rely on a snapshot/,
  );
  await must(0, 'drbdadm resume-sync r0:beta');
  await untilWell();
});

test('hosts with different ping-timeouts connect, and why names what keeps them apart', async () => {
  await must(1, 'drbdsetup net-options r0 0 --ping-timeout=5');
  await must(0, 'drbdadm disconnect r0:beta && drbdadm connect r0:beta');
  await must(1, 'drbdsetup wait-connect-resource r0 --wfc-timeout=60');
  await must(
    0,
    'drbdadm disconnect r0:beta && drbdsetup net-options r0 1 --socket-check-timeout=60 && drbdadm connect r0:beta',
  );
  await until('the cause', async () => (await must(1, 'drbdadm why r0')).includes('socket-check-timeout'));
});

test('adjust takes the new name of a peer', async () => {
  cluster.editConfig(/\b(on|alpha) beta\b/g, '$1 store2');
  await must(0, 'drbdadm adjust r0');
  expect(await must(0, 'drbdadm status')).toContain('store2');
  expect(await must(0, 'drbdadm -d adjust r0')).toBe('');
  expect(await outcome(0, 'drbdsetup net-options r0 1 --_name=gamma')).toContain('name already exists');
});

test('drbdmeta names the format', async () => {
  await must(1, 'drbdsetup down r0');
  const dump = await outcome(1, `drbdmeta 0 v08 ${cluster.host(1).disk} internal dump-md`);
  expect(dump).toContain("write 'v09' in place of 'v08'");
});

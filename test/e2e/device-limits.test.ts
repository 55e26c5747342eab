/** What block devices tell of discards and sectors. Needs root, FUSE and loop devices. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { whatIsMissing } from '../../src/daemon/block-device/block-device-settings';
import { labConfiguration } from '../../src/lab/lab-configuration';
import { until } from '../until';
import { Cluster } from './cluster';

const missing = whatIsMissing();
if (missing !== undefined)
  process.stderr.write(`SKIPPED: no test of the limits of block devices: ${missing}\n`);
const sh = (command: string, ...words: readonly string[]): string =>
  execFileSync(command, words, { encoding: 'utf8' }).trim();

(missing === undefined ? describe : describe.skip)('a host without a disk', () => {
  let cluster: Cluster;
  const folder = (): string => path.join(cluster.host(0).directory, 'dev');
  const shown = (columns: string, minor: number): string =>
    sh('lsblk', '-rbno', columns, path.join(folder(), `drbd${minor}`));
  beforeAll(async () => {
    cluster = await Cluster.create(2, (hosts) =>
      labConfiguration(hosts.map((host) => ({ ...host, disk: `${host.disk}.loop` }))),
    );
    await cluster.run(0, 'env', 'UDRBD_BLOCK_DEVICES=yes', `UDRBD_DEVICE_DIR=${folder()}`, 'drbdd', '-d');
  });
  afterAll(() => cluster.destroy());

  test('discards as discard-granularity says', async () => {
    await cluster.run(0, 'drbdsetup', 'new-resource', 'other', '0');
    const newMinor = (minor: string, bytes: number) =>
      cluster.ask(0, 'drbdsetup', 'new-minor', 'other', minor, minor, `--discard-granularity=${bytes}`);
    await newMinor('1', 0);
    await newMinor('2', 12288);
    expect([shown('DISC-MAX', 1), shown('DISC-GRAN', 2)]).toEqual(['0', '12288']);
    expect((await newMinor('3', 1000)).stderr).toContain('multiple of block_size');
  });

  test("has the sectors of its peer's disk while that is there", async () => {
    const { disk } = cluster.host(1);
    const loop = sh('losetup', '-f', '--show', '--sector-size', '2048', disk);
    try {
      fs.symlinkSync(loop, `${disk}.loop`);
      await cluster.run(1, 'drbdadm', 'create-md', '--force', 'r0');
      await cluster.run(1, 'drbdadm', 'up', 'r0');
      for (const step of ['new-resource', 'new-minor', 'new-peer', 'new-path', 'connect'])
        await cluster.run(0, 'drbdadm', step, step === 'new-minor' ? 'r0/0' : 'r0');
      await until('large sectors', () => shown('LOG-SEC', 0) === '2048');
      await cluster.run(0, 'drbdadm', 'disconnect', 'r0');
      expect(shown('LOG-SEC', 0)).toBe('512');
    } finally {
      await cluster.ask(1, 'drbdadm', 'down', 'r0');
      sh('losetup', '-d', loop);
    }
  });
});

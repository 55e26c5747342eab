/** The first sync is skipped only for disks that are zero throughout. A plan samples a large block device, and misses such data. */
import fs from 'node:fs';
import { asRoot, Storage } from '../storage';
import { type Machines, PORT } from './machines';
import { machinesWithSsh, typed } from './over-ssh';

const MIB = 1024 ** 2;
const storage = new Storage();
let machines: Machines;

afterEach(async () => {
  await machines.destroy();
  await storage.clear();
});

async function init(isUsed: boolean): Promise<void> {
  machines = await machinesWithSsh();
  const images = [storage.image(1100 * MIB), storage.image(1100 * MIB)];
  const fd = fs.openSync(images[1] ?? '', 'r+');
  if (isUsed) fs.writeSync(fd, 'used', 502 * MIB);
  fs.closeSync(fd);
  const nodes = [...'ab'].flatMap((host, at) => [
    `--node=${host}=${machines.address(host)}`,
    `--disk=${host}=${storage.loop(images[at] ?? '')}`,
  ]);
  await machines.must('a', 'udrbd', 'init', 'r0', `--port=${PORT}`, ...nodes);
}

asRoot('empty block devices are read, and need no sync', async () => {
  await init(false);
  const said = await machines.must('a', 'env', ...typed('apply --yes r0.res'));
  expect(said).toMatch(/b: # read all 1.1 GiB[^]*a: # read all 1.1 GiB[^]*there is nothing to copy/);
});

asRoot('data between the samples are found, and overwritten only with --data-on', async () => {
  await init(true);
  expect(await machines.on('a', 'env', ...typed('apply --yes r0.res'))).toMatchObject({
    status: 1,
    output: expect.stringMatching(/b: \/dev\/loop\d+ holds data at 502 MiB[^]*--data-on OTHER/),
  });
  expect(fs.existsSync(machines.file('b/drbd.d/r0.res'))).toBe(false);
  expect(await machines.join('b', '--data-on=a', 'r0.res')).not.toMatch(/read all|set-gi/);
  expect(await machines.refusal('a', '--wait=60', 'r0.res')).toContain('not all are known to be empty');
});

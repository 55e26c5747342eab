/** Names of block devices, with a loop device over a plain file. Needs root and loop devices. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { whatIsMissing } from '../../../src/daemon/block-device/block-device-settings';
import { DeviceNode } from '../../../src/daemon/block-device/device-node';
import { majorOf, minorOf } from '../../../src/daemon/block-device/kernel-device';
import { attachLoop, detachLoop, loopFile, loopsBelow } from '../../../src/daemon/block-device/loop-device';
import { type Holder } from '../../../src/daemon/block-device/holders';
import { searches } from '../../../src/daemon/block-device/openers';

const missing = whatIsMissing();
if (missing !== undefined) process.stderr.write(`SKIPPED: no test of device nodes: ${missing}\n`);
const onMachine = missing === undefined ? test : test.skip;

test('device numbers are taken apart as stat(2) packs them', () => {
  expect([majorOf(0x707), minorOf(0x707)]).toEqual([7, 7]);
  expect([majorOf(0x10_0093_ab), minorOf(0x10_0093_ab)]).toEqual([0x93, 0x100ab]);
});

interface Place {
  readonly top: string;
  readonly dev: string;
  readonly files: string;
  readonly loop: number;
}
async function withLoop(use: (place: Place) => unknown): Promise<void> {
  const top = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-node-'));
  const files = path.join(top, 'block');
  fs.mkdirSync(files);
  const file = path.join(files, 'minor-3');
  fs.writeFileSync(file, '');
  fs.truncateSync(file, 1 << 20);
  const loop = await attachLoop(file, 512);
  try {
    await use({ top, dev: path.join(top, 'dev'), files, loop });
  } finally {
    await detachLoop(loop);
    fs.rmSync(top, { recursive: true });
  }
}

onMachine('a node and its links come and go together', async () => {
  await withLoop(({ dev, files, loop }) => {
    expect(loopFile(loop)).toBe(path.join(files, 'minor-3'));
    expect(loopsBelow(files)).toEqual([loop]);
    const node = new DeviceNode(dev, 3, files);
    node.create(loop);
    node.linkResource('r0', 2);
    node.linkDisk('/dev/vg/lv');
    node.linkDisk('/srv/disks/../../etc/passwd');
    const names = fs.readdirSync(dev, { recursive: true }).map(String).sort();
    expect(names.filter((name) => !/^drbd$|^drbd\/by-[a-z]+(\/(r0|vg))?$/.test(name))).toEqual([
      'drbd/by-disk/vg/lv',
      'drbd/by-res/r0/2',
      'drbd3',
    ]);
    expect(fs.realpathSync(path.join(dev, 'drbd/by-disk/vg/lv'))).toBe(fs.realpathSync(node.path));
    node.remove();
    expect(fs.readdirSync(dev)).toEqual([]);
  });
});

onMachine("another's node is neither replaced nor removed", async () => {
  await withLoop(({ top, dev, files, loop }) => {
    new DeviceNode(dev, 3, files).create(loop);
    const other = new DeviceNode(dev, 3, path.join(top, 'elsewhere'));
    expect(() => other.create(loop)).toThrow(/drbd3 belongs to another daemon .*UDRBD_DEVICE_DIR/);
    other.remove();
    expect(fs.existsSync(path.join(dev, 'drbd3'))).toBe(true);
    fs.writeFileSync(path.join(dev, 'drbd4'), '');
    expect(new DeviceNode(dev, 4, files).objection()).toContain('is not a block device');
    execFileSync('mknod', [path.join(dev, 'drbd5'), 'b', '147', '5']);
    expect(new DeviceNode(dev, 5, files).objection()).toContain('another driver (major number 147)');
  });
});

onMachine('openers are found, with how they opened it, and are missed when they are gone', async () => {
  await withLoop(({ dev, files, loop }) => {
    const node = new DeviceNode(dev, 3, files);
    node.create(loop);
    const holders = () => searches.findHolders([loop])[0] ?? [];
    const isThere = (holder?: Holder) => holder && searches.areStillThere([[loop, holder]])[0];
    expect(holders()).toEqual([]);
    const reader = fs.openSync(node.path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
    const [found] = holders();
    expect(found).toMatchObject({ pid: process.pid, write: false, nonBlocking: true });
    expect(isThere(found)).toBe(true);
    fs.closeSync(reader);
    expect(isThere(found)).toBe(false);
    const writer = fs.openSync(node.path, 'r+');
    expect(holders()).toMatchObject([{ pid: process.pid, write: true, nonBlocking: false }]);
    // The descriptor's number is used again, for writing: that is another opener.
    expect(isThere(found)).toBe(false);
    fs.closeSync(writer);
    // As a pod has a raw block volume.
    fs.renameSync(node.path, path.join(dev, 'xvda'));
    const [other, pathOnly] = ['r+', 0o10000000].map((flags) => fs.openSync(path.join(dev, 'xvda'), flags));
    expect(holders()).toMatchObject([{ fd: String(other), write: true }]);
    fs.rmSync(path.join(dev, 'xvda'));
    expect(holders()).toHaveLength(1);
    for (const fd of [other, pathOnly]) fs.closeSync(fd ?? -1);
  });
});

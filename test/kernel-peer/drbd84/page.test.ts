/** The part of docs/kernel-peer.md about DRBD 8.4, typed as it stands. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { KiB } from '../cluster/node';
import { PageReader } from '../cluster/page-reader';
import { DATA_BYTES, withDrbd84 } from './pair';

const scenario = withDrbd84('mkfs.ext4', 'e2fsck', 'script');

scenario('a pair of kernels becomes udrbd and goes back, without a full sync', async (pair) => {
  const reader = new PageReader(pair.cluster, 'A pair with DRBD 8.4');
  await pair.created({}, 'kernel');
  await pair.cluster.configure(reader.configuration);
  const [[first = ''], [second = '']] = [pair.kernel.disks, pair.udrbd.disks];
  // A file system that fills the device.
  execFileSync('mkfs.ext4', ['-qF', '-b', '4096', '-E', 'nodiscard', first, `${DATA_BYTES / KiB}k`]);
  fs.writeFileSync(second, pair.kernel.stored(0, DATA_BYTES), { flag: 'r+' });
  await pair.onBoth('drbdadm up r0');
  await pair.bothShow(/cs:Connected .* ds:Inconsistent\/Inconsistent/);
  await pair.kernel.sh('drbdadm new-current-uuid --clear-bitmap r0');
  await pair.inSync();
  await pair.promote('the kernel');

  console.log(`${await reader.follow()} commands of the page were typed`);
  await pair.inSync();
  await pair.onBoth((node) => reader.noteResyncs(node.name));
  expect(reader.resyncs.length).toBeGreaterThanOrEqual(4);
  for (const size of reader.resyncs) expect(size).toBeLessThanOrEqual(64);
  pair.expectEqualDisks(reader.written);
  execFileSync('e2fsck', ['-fn', second], { stdio: 'pipe' });
  expect(Number(await pair.kernel.sh('cat /sys/block/drbd0/size')) * 512).toBe(DATA_BYTES);
});

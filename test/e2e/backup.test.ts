/** `udrbd backup` and `restore` on real daemons. */
import fs from 'node:fs';
import path from 'node:path';
import { withPrograms } from '../programs';
import { asRoot } from '../storage';
import { until } from '../until';
import { BLOCK, fails, fill, folder, image, lab, MiB, Script, storage, succeeds } from './backup-lab';
import { DeviceLab, testWith } from './device-lab';
import { block } from './lab-driver';
import { DROP_MOUNTS } from '../mount-turns';

/** A backup on beta that has begun, and waits for a line before it runs `then`. */
async function begun(then = 'true', words = 'r0'): Promise<Script> {
  const script = new Script('beta', `exec udrbd backup ${words} -- sh -c 'echo waiting; read _ && ${then}'`);
  await until(
    () => script.output,
    () => script.output.includes('waiting'),
  );
  return script;
}
test('all volumes are of one moment, on the Secondary and on the Primary, and holes take no space', async () => {
  const SLOTS = 64;
  const devices = [await lab.open('alpha', 0), await lab.open('alpha', 1)];
  const placeOf = (count: number): number => (((count >> 1) * 37) % SLOTS) * 256 * 1024;
  let [count, isOver] = [0, false];
  const writer = (async () => {
    for (const bytes = block(0); !isOver; count++) {
      bytes.writeUInt32LE(count);
      await devices[count % 2]?.write(placeOf(count), bytes);
    }
  })();
  await until('every slot is written', () => count > 2 * SLOTS);
  await succeeds('beta', 'udrbd backup r0 beta', /r0\/1 on beta: Secondary, UpToDate.*\n.* is complete/);
  await succeeds('alpha', 'udrbd backup r0 alpha', /r0\/0 on alpha: Primary, UpToDate/);
  isOver = true;
  await writer;
  for (const device of devices) await device.close();
  for (const name of ['beta', 'alpha']) {
    const volumes = [image(`${name}/0.img`), image(`${name}/1.img`)];
    const found = Array.from(
      { length: 2 * SLOTS },
      (_, at) => volumes[at % 2]?.readUInt32LE(placeOf(at)) ?? 0,
    );
    const first = Math.min(...found);
    expect(found.toSorted((a, b) => a - b)).toEqual(found.map((_, index) => first + index));
    expect(volumes[0]?.length).toBe(devices[0]?.size);
    expect(fs.statSync(path.join(folder, name, '0.img')).blocks * 512).toBeLessThan(2 * MiB);
  }
});

withPrograms('nbdcopy')('a program reads the moment, whatever is written or zeroed afterwards', async () => {
  await fill(1, 4);
  await succeeds('beta', 'udrbd backup r0/0 - > before');
  const backup = await begun(
    'nbdcopy "$UDRBD_BACKUP_URI_0" after && ! nbdcopy before "$UDRBD_BACKUP_URI_0"',
    'r0/0',
  );
  await fails('beta', 'udrbd backup r0 second', /another backup of r0 is running.* second was not written/);
  await fill(2, 2);
  await succeeds('alpha', 'truncate -s 8M zeros && udrbd restore --yes r0/0 zeros');
  backup.child.stdin?.end('\n');
  await backup.ends(0);
  expect([image('after')[3 * MiB], image('after').equals(image('before'))]).toEqual([1, true]);
  expect(fs.readdirSync(folder).sort()).toEqual(['after', 'before', 'zeros']);
});

test('a restore brings back every volume on every node, and refuses what would lose data', async () => {
  await fill(3, 2);
  await lab.fill('alpha', 700, 4, 1);
  await succeeds('beta', `udrbd backup r0 'all of it'`);
  await fill(5, 20);
  await lab.fill('alpha', 700, 6, 1);
  const refusals: readonly (readonly [string, string, RegExp])[] = [
    ['beta', 'udrbd restore --yes r0 all*', /not Primary on beta/],
    ['alpha', 'udrbd restore r0 all* <<< no', /DESTROYS DATA: overwrite r0\/1[^]*nothing was changed/],
    [
      'alpha',
      'truncate -s 33M large; udrbd restore --yes r0/0 large',
      /r0\/0 is too small.*Enlarge its disks/,
    ],
    ['alpha', 'head -c 4097 all*/0.img > part; udrbd restore --yes r0/0 part', /an unfinished backup/],
    ['alpha', 'gzip < all*/0.img | udrbd restore --yes r0/0 -', /not a raw image/],
    ['beta', 'udrbd backup r0 part', /part exists/],
  ];
  for (const refusal of refusals) await fails(...refusal);
  const user = await lab.open('alpha', 1);
  await fails('alpha', 'udrbd restore --yes r0 all*', /r0 is in use on alpha by /);
  await user.close();
  expect(lab.onDisk('alpha', 1)).toEqual([5]);
  await fails(
    'alpha',
    'head -c 3000001 all*/0.img | udrbd restore --yes --without-checksum r0/0 -',
    /partly overwritten/,
  );
  expect(lab.onDisk('alpha', 1)).toEqual([0]);
  await succeeds('alpha', 'udrbd restore r0 all* <<< yes', /r0 is restored/);
  await succeeds('beta', 'udrbd backup r0 again && diff -r -x backup.json all* again');
  expect([image('again/0.img')[MiB], image('again/1.img')[700 * BLOCK]]).toEqual([3, 4]);
});

test.each<[string, () => Promise<unknown>, RegExp]>([
  ['a detach', () => succeeds('beta', 'drbdadm detach r0/1 && drbdadm attach r0/1'), /detached/],
  ['a resync', () => lab.drbdadm('beta', 'invalidate', 'r0/0'), /target of a resync|is Inconsistent/],
  ['a reload', () => succeeds('beta', 'drbdd --reload'), /reloaded/],
  ['a crash', async () => process.kill(lab.daemon('beta'), 'SIGKILL'), /has died/],
])('%s fails the backup and ends its program, and the resource goes on', async (_, disturb, reason) => {
  const backup = await begun();
  await disturb();
  expect(await backup.ends(1, reason)).toMatch(/the backup of r0 FAILED: .* Discard what sh has written/);
  await lab.fill('alpha', 0, 7);
  await until('beta has the write', () => lab.onDisk('beta', 1)[0] === 7);
});

withPrograms('nbdinfo')('a device that grows keeps its backup, and one that shrinks fails it', async () => {
  const resize = (size: string): Promise<string> =>
    lab.on('alpha', 'resize', '1', `--size=${size}`, '--assume-clean');
  const shrinking = await begun();
  await resize('16M');
  await shrinking.ends(1, /r0\/1 has shrunk/);
  const growing = await begun('nbdinfo --size "$UDRBD_BACKUP_URI_1"', '--unchecked r0');
  await resize('24M');
  growing.child.stdin?.end('\n');
  await growing.ends(0, new RegExp(`^${16 * MiB}$`, 'm'));
});

test('a backup that is killed leaves no file, and no stream that looks whole', async () => {
  await fill(8, 16);
  const killWriter = `until [ -s pid ]; do sleep 0.01; done; dd bs=1 count=9 && kill -9 $(< pid) && cat`;
  await new Script(
    'beta',
    `sh -c 'echo $$ > pid; exec udrbd backup r0/0 -' | { ${killWriter}; } > stream`,
  ).ends(137);
  await lab.untilLogged('beta', /backup failed: its command has ended/);
  await fails('alpha', 'udrbd restore --yes r0/0 stream', /an unfinished backup/);

  await lab.do('disk', 'beta', 'slow', '--delay', '5s');
  const backup = new Script('beta', 'exec udrbd backup r0/0 file');
  await until('the backup has begun', () => backup.output.includes('UpToDate'));
  backup.child.kill('SIGKILL');
  await backup.ends(null);
  await lab.do('disk', 'beta', 'mend');
  await until('its file is removed', () => fs.readdirSync(folder).sort().join() === 'pid,stream');
});

test('the losing side of a split brain is saved, and called what it is', async () => {
  await lab.fill('alpha', 0, 9);
  await lab.drbdadm('beta', 'disconnect', 'r0');
  await lab.drbdadm('beta', 'outdate', 'r0');
  await lab.fill('alpha', 0, 10);
  await succeeds(
    'beta',
    'udrbd backup --as-is r0/0 old',
    /Outdated, not connected to alpha[^]* may have newer data/,
  );
  expect(image('old')[0]).toBe(9);
  await lab.drbdadm('beta', 'invalidate', '--force', 'r0/0');
  await succeeds(
    'alpha',
    'udrbd restore --dry-run r0/0 old',
    /^(?![^]*no node keeps)[^]*data on beta are overwritten, too/,
  );
  await fails('beta', 'udrbd backup r0/0 mixed', /is Inconsistent/);
  await succeeds('beta', 'udrbd backup --inconsistent r0/0 mixed && cmp old mixed', /may be a mixture/);
  await lab.drbdadm('beta', 'connect', 'r0');
});

withPrograms('restic')('restic stores a whole backup, and nothing of one that is killed', async () => {
  const line = 'udrbd backup r0/0 --archive --pipe -- restic backup --stdin --stdin-filename r0.img';
  await fill(11, 16);
  await succeeds('beta', `restic init && ${line}`, /snapshot \w+ saved/);
  const stopBackup = 'head -c 4096 > /dev/null; kill -STOP $PPID';
  const killed = new Script(
    'beta',
    `exec ${line.replace('restic', `sh -c '${stopBackup}; exec "$@"' - restic`)}`,
  );
  await until(
    'restic waits for data',
    () => fs.readdirSync(path.join(folder, 'repository/locks')).length > 0,
  );
  killed.child.kill('SIGKILL');
  await killed.ends(null);
  expect(fs.readdirSync(path.join(folder, 'repository/snapshots'))).toHaveLength(1);
  await fill(12, 2);
  await succeeds('alpha', 'restic dump latest /r0.img | udrbd restore --yes r0/0 -', /checksums are right/);
  expect(new Set(lab.onDisk('beta', (16 * MiB) / BLOCK))).toEqual(new Set([11]));
});

asRoot('a folder that runs full or hangs fails the backup, and no write', async () => {
  await fill(13, 24);
  const full = await begun('true', `--scratch ${storage.tmpfs(4 * MiB)} r0`);
  await fill(14, 24);
  await full.ends(1, /scratch file.*(nearly full|No space left)/);

  const small = storage.tmpfs(4 * MiB);
  await fails('beta', `udrbd backup r0/0 ${small}/file`, /No space left on device.* was not written/);
  await fails('beta', `udrbd backup r0/0 - > ${small}/stream`, /No space left on device/);
  await fails('alpha', `udrbd restore --yes r0/0 ${small}/stream`, /an unfinished backup/);
  expect(fs.readdirSync(small)).toEqual(['stream']);

  await lab.on('beta', 'disk-options', '0', '--disk-timeout=80');
  const frozen = storage.ext4(storage.loop(storage.image(64 * MiB)));
  const hanging = await begun('true', `--scratch ${frozen} r0`);
  storage.freeze(frozen);
  await fill(15, 24);
  await lab.untilLogged('beta', /backup failed: a write has waited 2 s/);
  storage.thaw();
  await hanging.ends(1, /too slow/);
  expect(lab.log('beta')).not.toMatch(/disk\( UpToDate ->/);
});

testWith('backup --freeze', ['fsfreeze', 'mkfs.ext4', 'debugfs'])(
  '--freeze gives a clean file system with what was not flushed, and thaws it',
  () =>
    DeviceLab.run('--size 32M', async (devices) => {
      await devices.sh(
        'on alpha drbdadm primary r0 && mkfs.ext4 -q $A && mount $A mnt && echo kept > mnt/file',
      );
      await devices.sh('on alpha udrbd backup --freeze r0 image && touch mnt/thawed && e2fsck -fn image');
      expect(await devices.sh('dumpe2fs -h image')).not.toContain('needs_recovery');
      expect(await devices.sh('debugfs -R "cat file" image')).toContain('kept');
      expect(await devices.refused('on alpha udrbd backup --scratch mnt r0 other')).toMatch(
        /on a device of udrbd/,
      );
      expect(await devices.refused('on alpha udrbd restore --yes r0 image')).toMatch(
        /in use on alpha by mount \S+\/mnt\. Stop/,
      );
      expect(await devices.refused('on alpha drbdadm secondary r0')).toMatch(
        /opened by mount on \/\S+ \(pid 0\)/,
      );
      expect(await devices.sh('on alpha udrbd backup r0 mnt/self; rm -f mnt/self*')).toContain(
        'is on r0 itself',
      );
      await devices.sh('on alpha drbdadm primary r0 && umount mnt && truncate -s 8M image');
      // Another test's mount namespace may hold a copy of the mount for a while.
      await devices.untilSays('on alpha drbdsetup status --verbose', /open:no/);
      expect(await devices.refused('on alpha udrbd restore --yes r0 image')).toMatch(/image is cut off/);
      await devices.sh(`mkdir inner && on alpha drbdadm primary r0 && mkfs.ext4 -q $A
        unshare -m --propagation private sh -c "${DROP_MOUNTS}; mount $A inner && echo new > inner/file && : > ready && exec sleep 99" &> /dev/null &
        trap "kill $!; wait" EXIT; until [ -e ready ]; do sleep 0.05; done; on alpha udrbd backup --freeze r0 contained`);
      expect(await devices.sh('debugfs -R "cat file" contained')).toContain('new');
    }),
);

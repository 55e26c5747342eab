/** udrbd on LVM under one of Debian's kernels. A boot is dear, so the tests share one cluster and build on each other. */
import { imageIfPossible } from '../kernel-peer/vm/available';
import { stockImage } from '../kernel-peer/vm/guest-image';
import { areInstalled } from '../programs';
import { until } from '../until';
import {
  deviceOf,
  diskOf,
  HOSTS,
  LvmPair,
  minorOf,
  MODULES,
  PATIENCE,
  type Volume,
  VOLUMES,
} from './lvm-pair';

const PROGRAMS = ['lvcreate', 'dmsetup', 'mkfs.ext4', 'fstrim', 'qemu-io', 'xz'];
const DIRECT = 'iflag=fullblock oflag=direct conv=fsync,notrunc status=none';

let pair: LvmPair;

/** Of the first `mib` MiB: the meta-data at the end differ. */
const digestOf = (file: string, mib = 7): Promise<string> =>
  pair.run(`dd if=${file} bs=4M count=${mib}M iflag=direct,count_bytes status=none | cksum`);
const usedByBoth = async (volume: Volume): Promise<readonly number[]> => [
  await pair.used('alpha', volume),
  await pair.used('beta', volume),
];
const logged = (host: string, text: string): Promise<void> =>
  until(
    `${host} logs '${text}'`,
    async () => Number(await pair.run(`grep -cE '${text}' /run/${host}/drbdd.log || true`)) > 0,
    PATIENCE,
  );

function zeroes(it: jest.It): void {
  it.each(Object.keys(VOLUMES) as Volume[])(
    'zeros last on both disks, also beside a later write: %s',
    async (volume) => {
      const steps = [
        'write -P 66 0 1M',
        'write -z -u 0 2M',
        'write -P 65 0 4k',
        'write -P 65 1M 4k',
        'flush',
      ];
      await pair.run(`qemu-io -f raw ${steps.map((step) => `-c '${step}'`).join(' ')} \\
      'nbd+unix:///?socket=/run/alpha/drbd${minorOf(volume)}.sock'`);
      for (const host of HOSTS) {
        const others = `dd if=${diskOf(host, volume)} bs=2M count=1 iflag=direct status=none | tr -d '\\0' | wc -c`;
        expect([host, await pair.run(others)]).toEqual([host, '8192']);
      }
    },
  );

  it('zeroing gives space back only in a zeroing pool, and not with discard-zeroes-if-aligned no', async () => {
    const isFreed = async (volume: Volume): Promise<readonly boolean[]> =>
      (await usedByBoth(volume)).map((kib) => kib < 1024);
    expect(await isFreed('zeroing')).toEqual([true, true]);
    expect(await isFreed('notZeroing')).toEqual([false, false]);
    expect(await isFreed('mixed')).toEqual([true, false]);
    expect(await isFreed('distrusted')).toEqual([false, false]);
  });

  it('a discard over NBD gives space back without zeroing too, as in DRBD', async () => {
    await pair.run(
      `qemu-io -f raw -c 'discard 0 2M' 'nbd+unix:///?socket=/run/alpha/drbd${minorOf('notZeroing')}.sock'`,
    );
    for (const kib of await usedByBoth('notZeroing')) expect(kib).toBeLessThan(1024);
  });
}

function fileSystems(it: jest.It): void {
  const makeAndFill = (
    volume: Volume,
  ): string => `mkfs.ext4 -qF -b 4096 -O ^has_journal ${deviceOf('alpha', volume)}
    mount ${deviceOf('alpha', volume)} /run/mnt
    dd if=/dev/urandom of=/run/mnt/file bs=4M count=1 ${DIRECT}`;

  it('fstrim gives the space of a deleted file back to both zeroing pools', async () => {
    await pair.run(makeAndFill('zeroing'));
    for (const kib of await usedByBoth('zeroing')) expect(kib).toBeGreaterThan(4096);
    await pair.run('rm /run/mnt/file; sync -f /run/mnt; fstrim /run/mnt; umount /run/mnt');
    for (const kib of await usedByBoth('zeroing')) expect(kib).toBeLessThan(2048);
    expect(await digestOf(diskOf('beta', 'zeroing'), 15)).toBe(
      await digestOf(diskOf('alpha', 'zeroing'), 15),
    );
  });

  it('mkfs and fstrim do not fill a pool without zeroing', async () => {
    await pair.run(`${makeAndFill('notZeroing')}
      fstrim /run/mnt || true; umount /run/mnt; e2fsck -fn ${deviceOf('alpha', 'notZeroing')}`);
    for (const kib of await usedByBoth('notZeroing')) expect(kib).toBeLessThan(8192);
  });

  it('FUSE sends no read above 1 MiB, whatever the size of a page', async () => {
    expect(await pair.run('grep "^udrbd " /proc/mounts | grep -c max_read=1048576')).toBe('10');
  });
}

function failures(it: jest.It): void {
  it('the peer takes over with every flushed file when the Primary has dropped writes and dies', async () => {
    await pair.run(`mkfs.ext4 -qF -b 4096 -E nodiscard ${deviceOf('alpha', 'thick')}
      mount ${deviceOf('alpha', 'thick')} /run/mnt
      head -c 1M /dev/urandom >/run/file
      dd if=/dev/zero of=/run/mnt/file bs=1M count=1 ${DIRECT}`);
    await pair.dropWrites('alpha', true);
    await pair.run(`dd if=/run/file of=/run/mnt/file bs=1M ${DIRECT}
      touch /run/alpha/no-restart
      for process in $(grep -lz '^UDRBD_RUN_DIR=/run/alpha$' /proc/[0-9]*/environ | cut -d / -f 3); do kill -9 $process || true; done`);
    await logged('beta', 'thick .*peer\\( Primary -> Unknown');
    await pair.run(`on beta drbdadm primary thick
      mkdir /run/mnt2; mount ${deviceOf('beta', 'thick')} /run/mnt2; cmp /run/file /run/mnt2/file; umount /run/mnt2`);
    expect(await digestOf(diskOf('alpha', 'thick'))).not.toBe(await digestOf(diskOf('beta', 'thick')));
  });

  it('the activity log brings the dropped writes back when that host returns', async () => {
    await pair.run('umount /run/mnt');
    await pair.dropWrites('alpha', false);
    await pair.run('on alpha drbdadm up thick');
    await logged('alpha', 'thick/0 .*Resync done');
    expect(await digestOf(diskOf('alpha', 'thick'))).toBe(await digestOf(diskOf('beta', 'thick')));
  });

  it('verify finds the blocks that a Secondary has dropped', async () => {
    await pair.dropWrites('alpha', true);
    await pair.run(`dd if=/dev/urandom of=${deviceOf('beta', 'thick')} bs=4k count=3 seek=1 ${DIRECT}`);
    await pair.dropWrites('alpha', false);
    await pair.run('on beta drbdadm verify --stop=1M thick/0');
    await logged('beta', 'Online verify found 3 4k blocks out of sync');
  });
}

export function lvmSuite(series: Parameters<typeof stockImage>[0]): void {
  const image = areInstalled(...PROGRAMS) ? imageIfPossible(() => stockImage(series, MODULES)) : undefined;
  const it = image === undefined ? test.skip : test;
  jest.setTimeout(PATIENCE);
  if (image !== undefined) {
    beforeAll(async () => {
      pair = await LvmPair.boot(image);
      await pair.setUp();
    });
    afterAll(() => pair.end());
  }
  it(`the kernel is ${series}`, async () => {
    expect(await pair.run('uname -r | cut -d . -f 1,2')).toBe(series);
  });
  zeroes(it);
  fileSystems(it);
  failures(it);
}

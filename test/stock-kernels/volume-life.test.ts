/**
 * The life of a volume on thin LVM, without and with LUKS, under LINSTOR's commands. Neither LINSTOR nor Kubernetes runs. Each test goes
 * on from the one before it. Only in the release check.
 */
import { imageIfPossible } from '../kernel-peer/vm/available';
import { stockImage } from '../kernel-peer/vm/guest-image';
import { areInstalled } from '../programs';
import * as linstor from './linstor-commands';
import { HOSTS, type HostName, LvmPair, MODULES, PATIENCE, PATIENT } from './lvm-pair';

const image = areInstalled('lvcreate', 'cryptsetup', 'mkfs.ext4', 'resize2fs', 'xz')
  ? imageIfPossible(() => stockImage('6.12', [...MODULES, 'dm_snapshot', 'dm_crypt', 'xts']))
  : undefined;
jest.setTimeout(3 * PATIENCE);

const ORIGINAL = { name: 'original', firstMinor: 1000 };
const COPY = { name: 'copy', firstMinor: 1002 };
const [SMALL_KIB, LARGE_KIB] = [20 * 1024, 40 * 1024];

let pair: LvmPair;
let hasFailed = false;

const on = (host: HostName, script: string): Promise<string> => pair.run(`host=${host}\n${script}`);
async function onBoth(script: string): Promise<void> {
  for (const host of HOSTS) await on(host, script);
}
/** The lines that a script prints for the volumes `$n`, whose devices are `$device`. */
async function forVolumes(host: HostName, resource: linstor.Resource, script: string): Promise<string[]> {
  const device = `/run/dev-$host/drbd$((${resource.firstMinor} + n))`;
  return (await on(host, `for n in 0 1; do device=${device}\n${script}\ndone`)).split('\n');
}
/** By auto-promote, as the CSI driver does. */
const MOUNT = 'mount -t ext4 $device /run/mnt/$n';
const UNMOUNT = 'umount /run/mnt/$n';
const READ = 'cat /run/mnt/$n/orders';

async function untilUpToDate(resource: linstor.Resource): Promise<void> {
  const state = `on $host drbdsetup status ${resource.name}`;
  await onBoth(`${linstor.waitConnect(resource)}
    until [ "$(${state} | grep -c 'disk:UpToDate')" = 4 ]; do [ $SECONDS -lt 180 ] || { ${state}; exit 1; }; sleep 1; done`);
}

/** After a failure the later steps fail at once: they could wait for suspended I/O until their time is up. */
function step(name: string, work: () => Promise<void>): void {
  (image === undefined ? test.skip : test)(name, async () => {
    if (hasFailed) throw new Error('an earlier step has failed');
    hasFailed = true;
    await work();
    hasFailed = false;
  });
}

if (image !== undefined) {
  beforeAll(async () => void (pair = await LvmPair.boot(image, { countsInstructions: true })));
  afterAll(() => pair.end());
}

step('a volume is created without an initial sync, and stays thin', async () => {
  await pair.configure([PATIENT, ...[ORIGINAL, COPY].map(linstor.resourceFile)].join('\n'));
  await pair.run('vgcreate alpha /dev/vda; vgcreate beta /dev/vdb; mkdir /run/mnt/{0,1}');
  await onBoth('lvcreate -y -T -L 128M --poolmetadatasize 4M --poolmetadataspare n -n pool $host');
  for (const host of HOSTS) await on(host, linstor.create(ORIGINAL, SMALL_KIB, host));
  await untilUpToDate(ORIGINAL);
  await on('alpha', 'on $host drbdadm -vvv primary --force original');
  await forVolumes('alpha', ORIGINAL, 'mkfs.ext4 -q -F -E nodiscard $device');
  await on('alpha', 'on $host drbdadm -vvv secondary original');
  const sectors = await forVolumes('beta', ORIGINAL, `dmsetup status beta-original_0000$n | cut -d' ' -f4`);
  for (const used of sectors) expect(Number(used) / 2).toBeLessThan(SMALL_KIB / 4);
});

step("the peer's snapshot has a file that was only closed, and LUKS hides it", async () => {
  await forVolumes('alpha', ORIGINAL, `${MOUNT}; echo precious >/run/mnt/$n/orders`);
  // The Primary first: its freeze writes to the peer. LINSTOR leaves that order to chance.
  await onBoth(linstor.suspend(ORIGINAL));
  await onBoth(linstor.takeSnapshot(ORIGINAL));
  await onBoth(linstor.resume(ORIGINAL));
  await forVolumes('alpha', ORIGINAL, 'echo spoiled >/run/mnt/$n/orders; sync /run/mnt/$n/orders');
  const count = 'grep -ac precious /dev/beta/original_0000"$n"_snapshot || [ $? = 1 ]';
  expect(await forVolumes('beta', ORIGINAL, count)).toEqual(['1', '0']);
});

step('the snapshot is restored beside the original, as a clean file system', async () => {
  await onBoth(linstor.restore(ORIGINAL, COPY));
  await untilUpToDate(COPY);
  for (const volume of [0, 1])
    expect(await on('beta', `dumpe2fs -h ${linstor.backingDisk(COPY, volume)}`)).not.toContain(
      'needs_recovery',
    );
  expect(await forVolumes('beta', COPY, `${MOUNT}; ${READ}; ${UNMOUNT}`)).toEqual(['precious', 'precious']);
  await onBoth(linstor.remove(COPY));
  expect(await forVolumes('alpha', ORIGINAL, `${READ}; ${UNMOUNT}`)).toEqual(['spoiled', 'spoiled']);
});

// On LVM, LINSTOR deletes the resource and restores it under its own name.
step('the original is rolled back', async () => {
  await onBoth(linstor.remove(ORIGINAL));
  await onBoth(linstor.restore(ORIGINAL, ORIGINAL));
  await untilUpToDate(ORIGINAL);
  expect(await forVolumes('alpha', ORIGINAL, `${MOUNT}; ${READ}`)).toEqual(['precious', 'precious']);
});

step('it grows under a mounted ext4, on the peer too', async () => {
  await onBoth(linstor.growDisks(ORIGINAL, LARGE_KIB));
  await on('alpha', linstor.resize(ORIGINAL));
  await forVolumes('alpha', ORIGINAL, `resize2fs $device; echo later >>/run/mnt/$n/orders; ${UNMOUNT}`);
  await on('alpha', 'on $host drbdadm secondary original');
  const check = `${MOUNT}; ${READ} | xargs; df -k --output=size /run/mnt/$n | tail -n 1; ${UNMOUNT}; e2fsck -fn $device >&2`;
  const [plain, plainKib, encrypted, encryptedKib] = await forVolumes('beta', ORIGINAL, check);
  expect([plain, encrypted]).toEqual(['precious later', 'precious later']);
  for (const kib of [plainKib, encryptedKib]) expect(Number(kib)).toBeGreaterThan(0.8 * LARGE_KIB);
});

step('it is deleted, and the pools are empty again', async () => {
  await onBoth(`${linstor.remove(ORIGINAL)}\n${linstor.removeSnapshot(ORIGINAL)}`);
  const left = await pair.run(`lvs --noheadings -o lv_name,data_percent | xargs
    losetup --list; find /run/dev-alpha /run/dev-beta ! -type d`);
  expect(left).toBe('pool 0.00 pool 0.00');
});

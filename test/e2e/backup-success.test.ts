/** A backup that exits with 0 is current, undamaged and on its storage; and what people do with a chain. */
import fs from 'node:fs';
import path from 'node:path';
import { blockDeviceAt } from '../../src/system/device-files';
import { blockDeviceUnder, fileSystemOf } from '../../src/program/file-system-of';
import { areInstalled, withPrograms } from '../programs';
import { asRoot } from '../storage';
import { until } from '../until';
import { fails, fill, folder, lab, MiB, Script, storage, succeeds } from './backup-lab';
import { well } from './quick-lab';

const withQemu = withPrograms('qemu-img', 'qemu-nbd');
const asRootWith = (...programs: string[]): jest.It => (areInstalled(...programs) ? asRoot : test.skip);
const POINT = 'udrbd backup r0/0 chain --incremental';
const equalsVolume =
  'udrbd backup r0/0 - > whole && qemu-img compare -f raw whole $(ls chain/*.qcow2 | tail -1)';

/** A program of that name in the folder `bin`. */
function mock(name: string, script: string): string {
  fs.mkdirSync(path.join(folder, 'bin'), { recursive: true });
  fs.writeFileSync(path.join(folder, 'bin', name), `#!/bin/bash\n${script}\n`, { mode: 0o755 });
  return 'PATH=$PWD/bin:$PATH';
}

withQemu('a chain that has gone is an error, until a new one is asked for', async () => {
  await succeeds('beta', `${POINT} && mv chain away && mkdir chain`);
  await fails('beta', POINT, /the chain in chain is gone: it had the point 000001.*--new-chain/);
  expect(fs.readdirSync(path.join(folder, 'chain'))).toEqual([]);
  await succeeds('beta', `${POINT} --new-chain && ${POINT}`, /chain\/000002/);
});

test('no first backup goes below a mount point of /etc/fstab that is not mounted', async () => {
  const fstab = mock('findmnt', `echo '{"filesystems":[{"target":"${folder}/nas"}]}'`);
  await fails(
    'beta',
    `mkdir nas; ${fstab} udrbd backup r0/0 nas/file`,
    /nas is in \/etc\/fstab, and is not mounted/,
  );
  await succeeds('beta', `${fstab} udrbd backup r0/0 nasty`);
});

withQemu(
  'a Secondary that is cut off saves its data only on purpose, and gives up no point for them',
  async () => {
    await succeeds('beta', POINT);
    await lab.drbdadm('beta', 'disconnect', '--force', 'r0');
    await fails('beta', `${POINT} --keep 1`, /may have newer data.*--as-is/);
    await succeeds('beta', `${POINT} --keep 1 --as-is`, /No point is given up[^]*but may be OLD/);
    await succeeds('alpha', 'udrbd backup r0/0 file');
    await succeeds('beta', 'udrbd backup --list chain', /^000001.* good\n000002.* old\n/m);
    await lab.drbdadm('beta', 'connect', 'r0');
    await lab.until(...well);
    await succeeds('beta', `${POINT} --keep 2 && ls chain/000001*.json`);
  },
);

withPrograms('nbdinfo')('each consumer has its own checkpoint, which advances only on success', async () => {
  const program = `sh -c '[ -z "$UDRBD_BACKUP_BITMAP" ] && echo all || nbdinfo --map="$UDRBD_BACKUP_BITMAP" "$UDRBD_BACKUP_URI"; exit $CODE'`;
  const backup = async (code: number, options = ''): Promise<string> => {
    const script = new Script(
      'beta',
      `CODE=${code} udrbd backup r0/0 --incremental --unchecked ${options} -- ${program}`,
    );
    const said = await script.ends(code);
    return said.match(/^all$|\d+(?= +\d+ +1 +dirty)/gm)?.join() ?? '';
  };
  expect(await backup(0)).toBe('all');
  await lab.fill('alpha', 256, 1);
  expect(await backup(1)).toBe(`${MiB}`);
  expect(await backup(0, '--consumer other')).toBe('all');
  await lab.fill('alpha', 512, 1);
  expect(await backup(0)).toBe(`${MiB},${2 * MiB}`);
  expect(await backup(0, '--consumer other')).toBe(`${2 * MiB}`);
  expect(await backup(0)).toBe('');
});

withQemu('a point whose end the storage has dropped is not added', async () => {
  const lossy = mock(
    'qemu-nbd',
    'PATH=${PATH#*:} qemu-nbd "$@" || exit; case "$*" in *unsafe*) truncate -s -256K chain/*.qcow2.partial;; esac',
  );
  for (const value of [1, 2]) {
    await fill(value, 1);
    await fails('beta', `${lossy} ${POINT}`, /does not give back what was written.*No point was added/);
    await succeeds('beta', `${POINT} && ${equalsVolume}`, new RegExp(`chain/00000${value}`));
  }
});

withQemu('an older point is read back within two weeks, even if no later one needs it', async () => {
  await fill(3, 1);
  await succeeds('beta', POINT);
  await fill(4, 1);
  await succeeds('beta', `${POINT} && qemu-io -c 'write -P 9 0 512' chain/000001*qcow2`);
  await succeeds('beta', POINT, /^(?![^]*cannot be restored)/);
  const checked = path.join(folder, 'chain/.checked');
  const earlier = new Date(Date.now() - 13 * 86_400_000).toISOString();
  fs.writeFileSync(checked, fs.readFileSync(checked, 'utf8').replace(/"\d{4}-[^"]*"/, `"${earlier}"`));
  await succeeds('beta', POINT, /Reading back all points[^]*of the older points cannot be restored/);
  await succeeds('beta', 'udrbd backup --list chain', /^000001.* damaged$/m);
});

withQemu('a write to the detached disk file leads to a full backup, and a mere detach does not', async () => {
  const write = `printf x | dd of="$UDRBD_RUN_DIR/../disk" bs=1 seek=5000 conv=notrunc`;
  const detachedWrite = /a full backup, because .* written to while it was detached/;
  await succeeds('beta', POINT);
  await succeeds('beta', 'drbdadm down r0 && drbdadm up r0');
  await lab.until(...well);
  await succeeds('beta', POINT, /0 KiB changed/);
  await succeeds(
    'beta',
    `drbdadm detach r0 && ${write} && drbdadm attach r0 && drbdadm down r0 && drbdadm up r0`,
  );
  await lab.until(...well);
  await succeeds('beta', `${POINT} && ${equalsVolume}`, /a full backup/);

  await lab.do('power-off', 'beta');
  await succeeds('beta', `${write} && touch -d '5 seconds' "$UDRBD_RUN_DIR/../disk"`);
  await lab.do('start', 'beta');
  await lab.until(...well);
  await succeeds('beta', POINT, detachedWrite);
  await fill(0, 1);
});

withQemu("the chains of version 0.2 become one, which is still found under each node's name", async () => {
  const NIGHTLY = 'udrbd backup --nightly -- r0 nas';
  await succeeds('alpha', 'udrbd backup r0 nas/r0/alpha --incremental');
  await succeeds('beta', 'udrbd backup r0 nas/r0/beta --incremental');
  await succeeds('beta', NIGHTLY, /0 KiB changed[^]*nas\/r0\/all-nodes\/000002/);
  await new Script('alpha', NIGHTLY).ends(3, /beta takes the nightly backups of r0/);
  await succeeds(
    'alpha',
    'udrbd backup --check nas/r0/alpha && udrbd backup --check nas/r0/alpha.before-0.3',
    /all 2 points/,
  );

  const unit = (fired: string): string =>
    `${mock('systemctl', `[ "$4" = LastTriggerUSec ] && date -d '${fired}' '+%a %F %T %Z'; true`)} UDRBD_BACKUP_TIMER=drbd-backup@r0.timer ${NIGHTLY}`;
  await new Script('alpha', unit('1 second ago')).ends(3);
  await succeeds('alpha', unit('9 hours ago'), /all is read and compared[^]*0 KiB changed/);
});

withQemu('where the storage keeps locks local, a file keeps the second node out', async () => {
  await succeeds('beta', `${POINT} && [ ! -e chain/.writer ] && echo -n 'alpha 1' > chain/.writer`);
  await fails('beta', POINT, /a backup on alpha is writing to chain/);
  await succeeds('alpha', POINT);
});

withQemu('going back writes only what has changed, and can be repeated after an interruption', async () => {
  await fill(5, 8);
  await succeeds('alpha', `${POINT} && udrbd backup r0/0 - > first`);
  await lab.fill('alpha', 1000, 6);
  await succeeds('alpha', POINT);
  await lab.fill('alpha', 6000, 7);
  const back = 'udrbd restore --yes r0/0 chain/000001*json';
  const isBack = (): Promise<string> => succeeds('beta', 'udrbd backup --as-is r0/0 - | cmp - first');

  // The second reading of the point is the one that is written.
  const dying = mock('qemu-nbd', '[ -e once ] && exit 1; touch once; PATH=${PATH#*:} exec qemu-nbd "$@"');
  await fails('alpha', `${dying} ${back}`, /overwrite the changed 1\S* MiB[^]*partly overwritten/);
  expect(lab.onDisk('beta', 1)).toEqual([0]);
  await succeeds('alpha', back, /overwrite the changed 1\S* MiB[^]*checksums are right/);
  await isBack();

  lab.damage('beta', [1500], 8);
  await succeeds(
    'alpha',
    `udrbd scrub r0/0; ${back}`,
    /All of r0\/0 has to be written: .*scrub has found damage/,
  );
  await isBack();
  await fill(6, 8);
  await succeeds('alpha', 'udrbd scrub r0/0');
  await fails('alpha', `qemu-io -c 'write -P 9 4000k 512' chain/000001*qcow2; ${back}`, /checksum is wrong/);
  expect(lab.onDisk('alpha', 1)).toEqual([6]);
});

test('under Pacemaker the services are stopped for the restore, and stay so if it fails halfway', async () => {
  const pacemaker = mock(
    'crm_resource',
    `case "$*" in
      *--set-parameter*) echo "\${@: -1}" | tee role >> calls;;
      *--get-parameter*) cat role;;
      *--move*) echo move >> calls; UDRBD_RUN_DIR=${lab.host('alpha').runDirectory} drbdsetup secondary r0 && drbdsetup primary r0;;
      *--clear*) echo clear >> calls;;
      *--locate*) echo beta;;
    esac`,
  );
  const restore = `${pacemaker} udrbd restore --yes --stop-services r0/0`;
  const calls = async (): Promise<string> => (await succeeds('beta', 'xargs < calls; rm calls')).trim();
  await fill(7, 3);
  await succeeds('beta', 'udrbd backup r0/0 - --archive > archive && head -c 2M archive > cut');
  await fill(8, 3);
  await fails('beta', `${restore} cut`, /Nothing was overwritten/);
  expect(await calls()).toBe('Stopped move Started clear');
  await fails('beta', `cat cut | ${restore} -`, /services-r0 stays stopped/);
  expect(await calls()).toBe('Stopped');
  await succeeds('beta', `${restore} archive`, /is restored[^]*services-r0 runs on beta/);
  expect([await calls(), lab.onDisk('alpha', 1)]).toEqual(['Stopped Started', [7]]);
  await lab.on('beta', 'secondary', 'r0');
});

asRootWith(
  'nbdfuse',
  'qemu-nbd',
  'mkfs.ext4',
)('a point is mounted read-only, and stays as it is', async () => {
  const restoreFile = (text: string): string =>
    `mkdir -p tree && echo ${text} > tree/file && mkfs.ext4 -qF -d tree fs 16M && udrbd restore --yes r0/0 fs && ${POINT}`;
  await succeeds('alpha', `${restoreFile('monday')} && ${restoreFile('tuesday')} && mkdir mnt 'a,b'`);
  await fails('alpha', `udrbd backup --mount --scratch a,b chain absent`, /mount has failed/);
  try {
    await succeeds(
      'alpha',
      'udrbd backup --mount --scratch a,b chain/000001*json mnt && cat mnt/file',
      /^monday$/m,
    );
    await fails('alpha', 'touch mnt/new', /Read-only/);
    await succeeds('alpha', `${POINT} --keep 1`, /No point is merged while/);
  } finally {
    await succeeds('alpha', 'umount mnt');
  }
  await until('nothing is left of it', () => fs.readdirSync(path.join(folder, 'a,b')).length === 0);
  await succeeds('alpha', 'udrbd backup --check chain', /Checked all 3 points/);
  await succeeds('alpha', `sed -i s/monday/Monday/ chain/000001*.qcow2`);
  await fails('alpha', 'udrbd backup --mount chain/000001*json mnt', /is damaged.*--unchecked/);
});

asRootWith('mkfs.btrfs')('all subvolumes of a btrfs are one file system, on its block device', async () => {
  const [device, top] = [storage.loop(storage.image(128 * MiB)), path.join(folder, 'top')];
  await succeeds('alpha', `mkfs.btrfs -q ${device} && mkdir top && mount ${device} top`);
  try {
    await succeeds('alpha', 'btrfs subvolume create top/one');
    expect(fileSystemOf(`${top}/one`)).toBe(fileSystemOf(top));
    expect(fileSystemOf(folder)).not.toBe(fileSystemOf(top));
    expect(blockDeviceUnder(`${top}/one`)).toBe(blockDeviceAt(device));
  } finally {
    await succeeds('alpha', 'umount top');
  }
});

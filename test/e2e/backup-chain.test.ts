/** Incremental backups on real daemons, compared with the disk by qemu-img. */
import fs from 'node:fs';
import path from 'node:path';
import { sample } from '../depth';
import { withPrograms } from '../programs';
import { until } from '../until';
import { BLOCK, fails, fill, folder, lab, MiB, succeeds, workerOfBeta } from './backup-lab';
import { well } from './quick-lab';

const withQemu = withPrograms('qemu-img', 'qemu-nbd');
const filesOf = (suffix: string): string[] =>
  fs
    .readdirSync(path.join(folder, 'chain'))
    .filter((name) => name.endsWith(suffix))
    .map((name) => `chain/${name}`);

/** A point on beta, which is equal to a full backup. That stays as `full-NAME`. */
const point = (name: string, says: RegExp, options = ''): Promise<string> =>
  succeeds(
    'beta',
    `udrbd backup r0/0 chain --incremental ${options} && udrbd backup r0/0 - > full-${name} &&
     qemu-img compare -f raw -F qcow2 full-${name} $(ls chain/*.qcow2 | tail -1)`,
    says,
  );
const everything = /a full backup, because/;

async function powerCut(): Promise<void> {
  await lab.do('power-off', 'beta');
  await lab.write('alpha', 4000, 31);
  await lab.do('start', 'beta');
}
async function crash(): Promise<void> {
  const worker = workerOfBeta();
  process.kill(worker, 'SIGKILL');
  await until('another worker runs', () => workerOfBeta() !== worker);
  await lab.write('alpha', 4000, 32);
}
async function resync(): Promise<void> {
  await lab.drbdadm('beta', 'disconnect', 'r0');
  await lab.write('alpha', 4000, 33);
  await lab.drbdadm('beta', 'connect', 'r0');
}

withQemu(
  'a chain follows writes, a resync, a reload, a crash and a power cut, and restores each point',
  async () => {
    await fill(1, 8);
    await point('first', everything);
    const events: readonly (readonly [() => Promise<unknown>, RegExp])[] = [
      [resync, /16 KiB changed since the last backup, of 16 KiB read/],
      [() => succeeds('beta', 'drbdd --reload'), /8 KiB changed since the last backup, of 8 KiB read/],
      [crash, /16 KiB changed since the last backup, of [1-4] MiB read/],
      [powerCut, /16 KiB changed since the last backup, of [1-9] MiB read/],
    ];
    for (const [index, [event, says]] of events.entries()) {
      await lab.write('alpha', 600 + 2 * index, 20 + index);
      await event();
      await lab.until(...well);
      await point(String(index), says);
    }
    await succeeds(
      'alpha',
      `qemu-io -f raw -c 'write -zu 1M 6M' "nbd+unix:///?socket=$UDRBD_RUN_DIR/drbd0.sock"`,
    );
    await point('zeroed', /6 MiB changed/);
    await succeeds('beta', 'udrbd backup --check chain', /Checked all 6 points/);

    const restores = (file: string | undefined, name: string): Promise<string> =>
      succeeds(
        'alpha',
        `udrbd restore --yes r0/0 ${file} && udrbd backup r0/0 - | cmp - full-${name}`,
        /checksums are right/,
      );
    const names = ['first', '0', '1', '2', '3', 'zeroed'];
    for (const name of sample(names, 4)) await restores(filesOf('.json')[names.indexOf(name)], name);
    await point('kept', /Merged the 4 oldest points/, '--keep 3');
    expect([filesOf('.json').length, filesOf('.qcow2').length]).toEqual([3, 3]);
    await restores(filesOf('.qcow2')[0], '3');
    await succeeds('beta', 'udrbd backup --check chain', /Checked all 3 points/);
  },
);

withQemu('growth is a change, and whatever may hide a write makes the next backup a full one', async () => {
  const resize = async (size: number): Promise<void> => {
    await lab.on('alpha', 'resize', '0', `--size=${size}M`, '--assume-clean');
    await lab.until(...well);
  };
  await fill(2, 20);
  await resize(16);
  await point('small', everything);
  await resize(24);
  await point('grown', /r0\/0: [4-8] MiB changed/);
  await resize(20);
  await point('shrunk', /full backup, because .* has shrunk/);

  const disk = path.join(lab.host('beta').runDirectory, '../disk');
  const eraseMarker = `dd if=/dev/zero of=${disk} bs=512 seek=$(($(stat -c %s ${disk}) / 512 - 5)) count=1 conv=notrunc`;
  await succeeds('beta', `drbdadm detach r0/0 && ${eraseMarker} && drbdadm attach r0/0`);
  await lab.until(...well);
  await point('foreign', /full backup, because .* a kernel, an earlier release/);
  await succeeds('beta', 'rm -r "$UDRBD_RUN_DIR/lib/changes"');
  await point('lost', /full backup, because .* record of changes/);
  await lab.write('alpha', 1, 3);
  await point('again', /8 KiB changed/);
  await succeeds('beta', `truncate -s -4096 ${filesOf('.qcow2').at(-2)}`);
  await fails('alpha', 'udrbd restore --yes r0/0 chain', /is cut off/);
  await point('cut', /full backup, because .* is cut off/, '--keep 1');
  expect(fs.readdirSync(path.join(folder, 'chain'))).toHaveLength(3);
  await succeeds(
    'alpha',
    'udrbd backup r0/0 chain --incremental',
    /because the last backup was taken on beta/,
  );
  await fails('alpha', 'udrbd backup r0/1 chain --incremental', /has the backups of r0\/0/);
  await resize(0);
});

withPrograms(
  'qemu-img',
  'nbdinfo',
  'nbdcopy',
)('two folders and a program each get their own changes, and damage is found', async () => {
  await fill(4, 2);
  await succeeds('beta', 'udrbd backup r0 chain --incremental');
  await lab.write('alpha', 2, 5);
  const copyAll = `sh -c 'nbdcopy "$UDRBD_BACKUP_URI" null: && echo $UDRBD_BACKUP_CHECKPOINT > checkpoint'`;
  await succeeds('beta', `udrbd backup r0/0 --incremental -- ${copyAll}`);
  await lab.write('alpha', 256, 6);
  await succeeds('beta', 'udrbd backup r0 other --incremental', everything);
  const map = `sh -c 'nbdinfo --map="$UDRBD_BACKUP_BITMAP" "$UDRBD_BACKUP_URI"'`;
  const said = await fails(
    'beta',
    `udrbd backup r0/0 --since $(< checkpoint) -- ${map}`,
    /has not read r0\/0 at byte 1048576/,
  );
  expect(said.match(/\d+ +\d+(?= +1 +dirty)/g)?.map((line) => line.split(/ +/).map(Number))).toEqual([
    [MiB, 2 * BLOCK],
  ]);
  await succeeds(
    'beta',
    'udrbd backup r0 chain --incremental',
    /r0\/0: 16 KiB changed[^]*r0\/1: 0 KiB changed/,
  );

  const file = path.join(folder, filesOf('.0.qcow2')[1] ?? '');
  const bytes = fs.readFileSync(file);
  bytes[bytes.indexOf(Buffer.alloc(BLOCK, 6))] = 7;
  fs.writeFileSync(file, bytes);
  await fails('beta', 'udrbd backup --check chain', /1 of the 2 points in chain FAILED/);
  await fails('alpha', 'udrbd restore --yes r0 chain', /its checksum is wrong/);
  expect(lab.onDisk('alpha', 3)).toEqual([4, 4, 5]);
});

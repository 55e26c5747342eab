/** Incremental backups on real daemons, compared with the disk by qemu-img. */
import fs from 'node:fs';
import path from 'node:path';
import { sample } from '../depth';
import { withPrograms } from '../programs';
import { BLOCK, fails, fill, folder, lab, MiB, Script, succeeds } from './backup-lab';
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
  await lab.fill('alpha', 4000, 31);
  await lab.do('start', 'beta');
}
async function crash(): Promise<void> {
  await lab.crash('beta');
  await lab.fill('alpha', 4000, 32);
}
async function resync(): Promise<void> {
  await lab.drbdadm('beta', 'disconnect', 'r0');
  await lab.fill('alpha', 4000, 33);
  await lab.drbdadm('beta', 'connect', 'r0');
}

withQemu(
  'a chain follows writes, a resync, a reload, a crash and a power cut, and restores each point',
  async () => {
    await fill(1, 8);
    await point('first', everything);
    const events: readonly (readonly [() => Promise<unknown>, RegExp])[] = [
      [resync, /16 KiB changed since the last backup; 16 KiB had to be read/],
      [() => succeeds('beta', 'drbdd --reload'), /8 KiB changed since the last backup; 8 KiB had to be read/],
      [crash, /16 KiB changed since the last backup; [1-4] MiB had to be read/],
      [powerCut, /16 KiB changed since the last backup; [1-9] MiB had to be read/],
    ];
    for (const [index, [event, says]] of events.entries()) {
      await lab.fill('alpha', 600 + 2 * index, 20 + index);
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
  await resize(16);
  await resize(20);
  await point('regrown', /full backup, because .* has shrunk/);

  const disk = path.join(lab.host('beta').runDirectory, '../disk');
  const eraseMarker = `dd if=/dev/zero of=${disk} bs=512 seek=$(($(stat -c %s ${disk}) / 512 - 5)) count=1 conv=notrunc`;
  await succeeds('beta', `drbdadm detach r0/0 && ${eraseMarker} && drbdadm attach r0/0`);
  await lab.until(...well);
  await point('foreign', /full backup, because .* a kernel, udrbd 0\.1/);
  await succeeds('beta', 'rm -r "$UDRBD_RUN_DIR/lib/changes"');
  await point('lost', /full backup, because .* record of changes/);
  await lab.fill('alpha', 1, 3);
  await point('again', /8 KiB changed/);
  await succeeds('beta', `truncate -s -4096 ${filesOf('.qcow2').at(-2)}`);
  await fails('alpha', 'udrbd restore --yes r0/0 chain', /is cut off/);
  await point('cut', /full backup, because .* is cut off/, '--keep 1');
  expect(filesOf('').filter((file) => !file.startsWith('chain/.'))).toHaveLength(2);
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
  await lab.fill('alpha', 2, 5);
  const copyAll = `sh -c 'nbdcopy "$UDRBD_BACKUP_URI" null: && echo $UDRBD_BACKUP_CHECKPOINT > checkpoint'`;
  await succeeds('beta', `udrbd backup r0/0 --incremental -- ${copyAll}`);
  await lab.fill('alpha', 256, 6);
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
  await fails(
    'alpha',
    'udrbd restore --yes r0 chain',
    /its checksum is wrong.*latest good point is chain\/000001/,
  );
  expect(lab.onDisk('alpha', 3)).toEqual([4, 4, 5]);
});

withQemu('a damaged chain is followed by a full backup, and its good points stay', async () => {
  await fill(8, 1);
  await point('1', everything);
  await lab.fill('alpha', 2, 9);
  await point('2', /8 KiB changed/);
  await succeeds('beta', `qemu-io -c 'write -P 1 8k 512' ${filesOf('.qcow2')[1]}`);
  await point(
    '3',
    /full backup, because .* is damaged[^]*1 of the older points cannot be restored/,
    '--keep 2',
  );
  await succeeds('alpha', 'udrbd restore --dry-run r0/0 chain/000001*json');
  await succeeds(
    'beta',
    'flock -s chain/.merge-lock udrbd backup r0/0 chain --incremental --keep 1',
    /No point is merged while/,
  );
  await point('5', /Merged the 4 oldest points/, '--keep 1');
  await succeeds('beta', 'udrbd backup --check chain', /Checked the point/);
});

withQemu('what is left of a point is named, and an older one is not taken for the latest', async () => {
  await succeeds('beta', 'for _ in 1 2; do udrbd backup r0/0 all/r0/beta --incremental; done');
  await fails('beta', 'udrbd backup --check all', /Name one of those in it: all\/r0\/beta$/m);
  await fails('beta', 'mv all/r0/beta chain; udrbd backup r0/0 chain', /give --incremental/);
  await succeeds('beta', 'cd chain; for file in 000002*; do mv $file good-$file; done');
  await fails('beta', 'udrbd backup --check chain', /latest backup in chain is not whole: good-000002/);
  await fails('alpha', 'udrbd restore --yes r0/0 chain', /or name chain\/000001/);
  await fails('alpha', 'udrbd restore --yes r0/0 chain/good*json', /only describes a backup/);
  await succeeds('beta', 'udrbd backup r0/0 chain --incremental', /belongs to no point[^]*chain\/000003/);
  await fails(
    'alpha',
    'rm chain/000001*; udrbd restore --yes r0/0 chain',
    /000001.*qcow2 is missing. No point is good/,
  );
});

withQemu(
  'a restore that was interrupted says so, and no point is given up for a backup of what it has left',
  async () => {
    await fill(10, 2);
    await point('good', everything);
    const restore = new Script(
      'alpha',
      'mkfifo stream; exec udrbd restore --yes --without-checksum r0/0 stream',
    );
    const feeder = new Script(
      'alpha',
      'until [ -p stream ]; do sleep 0.01; done; { head -c 3M full-good; read _; } > stream',
    );
    await succeeds('beta', `until grep -q 'has not finished' "$UDRBD_RUN_DIR/../disk"; do sleep 0.05; done`);
    restore.child.kill('SIGINT');
    await restore.ends(null, /interrupted. r0\/0 is partly overwritten/);
    feeder.child.stdin?.end('\n');
    await feeder.ends(0);
    await fails(
      'beta',
      'udrbd backup r0/0 chain --incremental --keep 1',
      /No point is given up[^]*was written, but is of no use/,
    );
    const advice = /is of no use: it was taken while a restore[^]*latest good \w+ is chain.000001/;
    await fails('alpha', 'udrbd restore --yes r0/0 chain', advice);
    await fails('beta', 'udrbd backup --check chain', advice);
    await succeeds('alpha', 'udrbd restore --yes r0/0 chain/000001*json', /an unfinished restore\) with/);
    await point('again', /Merged the 2 oldest points.*\n.* is complete\.$/m, '--keep 1');
  },
);

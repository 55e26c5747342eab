/** A disk that the kernel has numbered goes into the resource file under a name that outlasts a boot. */
import fs from 'node:fs';
import path from 'node:path';
import { withStableDisks } from '../../src/setup/apply/subject';
import { isHandEdited, isMadeFrom } from '../../src/setup/file-history';
import { newCluster } from '../../src/setup/init/plan-cluster';
import { resourceFile } from '../../src/setup/init/resource-file';
import { clusterOfText } from '../../src/setup/read-cluster';
import { stableName } from '../../src/setup/stable-names';
import { asRoot, run, Storage } from '../storage';
import { PORT } from './machines';
import { machinesWithSsh } from './over-ssh';

const storage = new Storage();
afterEach(() => storage.clear());

const LINKS = {
  'by-id/ata-MODEL_1': 'sdb',
  'by-id/wwn-0x5000': 'sdb',
  'by-id/lvm-pv-uuid-x': 'sdc',
  'by-id/virtio-two': 'vdb',
  'by-id/usb-a"b': 'sdd',
  'by-partuuid/1234': 'vdc1',
  'by-uuid/5678': 'vdc',
};

test.each<readonly [string, string | undefined]>([
  ['/dev/sdb', 'by-id/wwn-0x5000'],
  ['/dev/vdb', 'by-id/virtio-two'],
  ['/dev/vdc1', 'by-partuuid/1234'],
  ...['/dev/sdc', '/dev/sdd', '/dev/vdc', '/dev/vg/sdb', '/srv/sdb'].map(
    (disk) => [disk, undefined] as const,
  ),
])('%s is called %s', (disk, link) => {
  const folder = storage.folder();
  for (const [name, target] of Object.entries(LINKS)) {
    fs.mkdirSync(path.join(folder, path.dirname(name)), { recursive: true });
    fs.symlinkSync(`../../${target}`, path.join(folder, name));
  }
  expect(stableName(disk, folder)).toBe(link && path.join(folder, link));
});

test('apply makes the next revision with the names that the nodes tell', () => {
  const node = ['a=192.0.2.1', 'b=192.0.2.2', 'c=192.0.2.3'];
  const given = { name: 'r0', node, disk: ['/dev/sdb'], tiebreaker: [], service: [], remove: [] };
  const file = clusterOfText(resourceFile(newCluster(given, { minor: 0, port: 7789 }, '/etc')), 'r0.res');
  const next = withStableDisks(file, new Map([['b', { stableDisk: '/dev/disk/by-id/b' }]]));
  expect(next.cluster.nodes.map(({ disk }) => disk)).toEqual(['/dev/sdb', '/dev/disk/by-id/b', '/dev/sdb']);
  expect([isHandEdited(next), isMadeFrom(next, file)]).toEqual([false, true]);
  expect(withStableDisks(file, new Map())).toBe(file);
});

asRoot('init and apply set a resource up on the stable names', async () => {
  const machines = await machinesWithSsh();
  const [a, b] = [...'ab'].map(() => storage.loop(storage.image(16 * 1024 ** 2)));
  storage.afterwards(() => machines.destroy());
  const nodes = [...'ab'].map(
    (host) => `--node=${host}=${machines.address(host)} --disk=${host}=/dev/sd${host}`,
  );
  // A /dev of its own, in which the loop devices are two disks with serial numbers.
  const script = `mkdir dev; mount -t tmpfs none dev; mkdir -p dev/disk/by-id
    cp -a /dev/null /dev/zero /dev/urandom /dev/fd /dev/stdin dev; cp -a ${a} dev/sda; cp -a ${b} dev/sdb
    for host in a b; do ln -s ../../sd$host dev/disk/by-id/ata-$host; done; mount --move dev /dev
    udrbd init r0 --port=${PORT} ${nodes.join(' ')}; grep -o '/dev/[sd][di][^r"]*"' r0.res >written
    UDRBD_SSH=./ssh udrbd apply --yes r0.res >&2; UDRBD_SSH=./ssh udrbd apply r0.res`;
  expect(await machines.must('a', 'unshare', '--mount', 'sh', '-ec', script)).toContain(
    'There is nothing to change.',
  );
  expect(run('cat', machines.file('written'))).toBe('/dev/disk/by-id/ata-a"\n/dev/sdb"');
  expect(await machines.must('b', 'drbdsetup', 'show')).toContain('"/dev/disk/by-id/ata-b"');
});

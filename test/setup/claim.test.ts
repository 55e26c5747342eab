/** What `claim` refuses, on a node whose other resource, r0, is configured and down. */
import fs from 'node:fs';
import path from 'node:path';
import { lockNow } from '../../src/host-files/file-lock';
import { claim } from '../../src/setup/claim/claim';
import { refuseTwoPrimaries } from '../../src/setup/harmful-options';
import { withOption } from '../../src/setup/init/edit-resource-file';
import { adviceOnNumbers } from '../../src/setup/init/free-numbers';
import { newCluster } from '../../src/setup/init/plan-cluster';
import { resourceFile } from '../../src/setup/init/resource-file';
import { clusterOfText } from '../../src/setup/read-cluster';
import { Running } from '../running';
import { asRoot, Storage } from '../storage';
import { until } from '../until';

const storage = new Storage();
const environment = { ...process.env };
let folder = '';
const at = (name: string): string => path.join(folder, name);
const r0 = () =>
  newCluster(
    {
      ...{ name: 'r0', node: ['a=192.0.2.1', 'b=192.0.2.2'], tiebreaker: [], service: [], remove: [] },
      ...{ disk: [at('srv/r0.img')], mount: at('mnt'), backup: at('backup') },
    },
    { minor: 0, port: 7789 },
    folder,
  );

beforeEach(() => {
  folder = storage.folder();
  for (const name of ['srv', 'mnt', 'free/sub']) fs.mkdirSync(at(name), { recursive: true });
  for (const name of ['srv/r0.img', 'own.img']) fs.writeFileSync(at(name), Buffer.alloc(1 << 20));
  fs.symlinkSync('srv', at('link'));
  fs.linkSync(at('srv/r0.img'), at('hard'));
  fs.writeFileSync(at('drbd.conf'), resourceFile(r0()));
  Object.assign(process.env, { UDRBD_CONFIG: at('drbd.conf'), __DRBD_NODE__: 'a' });
});
afterEach(async () => {
  process.env = { ...environment };
  await storage.clear();
});

test.each([
  ['disk', 'hard', 'is the disk of resource r0'],
  ['disk', 'link/r0.img', 'is the disk of resource r0'],
  ['disk', 'mnt/new.img', 'the mount point of resource r0'],
  ['disk', 'backup/r0/all-nodes/file', 'the backup folder of resource r0'],
  ['folder', 'link', 'r0.img, the disk of resource r0'],
  ['folder', 'mnt', 'is the mount point of resource r0'],
  ['folder', 'backup', 'the backup folder of resource r0'],
  ['folder', 'backup/r0/all-nodes', 'the backup folder of resource r0'],
])('the %s %s is refused to another resource', (kind, name, reason) => {
  const target = kind === 'disk' ? { disk: at(name) } : { folder: at(name) };
  expect(() => claim('web', target)).toThrow(reason);
  claim('r0', target);
});

asRoot("a loop device over another resource's file is refused", () =>
  expect(() => claim('web', { disk: storage.loop(at('hard')) })).toThrow('shares its storage with'),
);

test('a claim and the lock of a daemon exclude each other', () => {
  const [disk, fd] = [at('own.img'), fs.openSync(at('own.img'), 'r+')];
  let during = '';
  claim('web', { disk }, () => (during = lockNow(fd)));
  expect(during).toBe('held');
  expect(lockNow(fd)).toBe('locked');
  expect(() => claim('web', { disk })).toThrow('is in use');
  fs.closeSync(fd);
});

test.each([
  ['has a file open', 'exec 3>> free/file', true],
  ['works in a folder below', 'cd free/sub', true],
  ['only stands in the folder, which stays', 'cd free', false],
])('a program that %s', async (_, script, isRefused) => {
  const program = new Running(['sh', '-c', `${script}; echo ready; exec cat`], { cwd: folder });
  storage.afterwards(() => program.child.kill());
  await until('it runs', () => program.stdout.includes('ready'));
  const check = (): void => claim('web', { folder: at('free') });
  if (isRefused) expect(check).toThrow(`pid ${program.child.pid}`);
  else expect(check).not.toThrow();
});

test('two Primaries are refused only with a mount point', () => {
  const { cluster, resource } = clusterOfText(
    withOption(resourceFile(r0()), 'allow-two-primaries=yes', r0()),
    'r0',
  );
  expect(() => refuseTwoPrimaries(cluster, [resource])).toThrow('two nodes could mount the ext4');
  refuseTwoPrimaries({ ...cluster, mount: undefined }, [resource]);
});

test('the advised minor and port are free on all nodes', () =>
  expect(
    adviceOnNumbers('web', [
      { minors: [0, 2], ports: [7790] },
      { minors: [1], ports: [7789] },
    ]),
  ).toMatch(/--minor 3 --port 7791$/));

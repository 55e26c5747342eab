/** Two real kernels, of DRBD 9 and of DRBD 8.4, replicate through a pair of our proxies. */
import { randomInt } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { isFree } from '../../src/lab/free-addresses';
import { Site } from '../proxy/proxies';
import { until } from '../until';
import { KernelHost } from './kernel-host';
import { imageWithDrbd84, imageWithDrbd9 } from './vm/available';
import { type GuestImage } from './vm/guest-image';

const MiB = 2 ** 20;
let firstPort = 0;
/** Of host 0 and 1, on 127.0.0.1: DRBD, inside, outside. */
const port = (index: number, kind: number): number => firstPort + 3 * index + kind;
const kernels: KernelHost[] = [];
let sites: readonly Site[] = [];

beforeEach(async () => {
  const ports = (): number[] => Array.from({ length: 6 }, (_, offset) => firstPort + offset);
  do firstPort = randomInt(17_000, 30_000);
  while ((await Promise.all(ports().map((one) => isFree('127.0.0.1', one)))).includes(false));
});
afterEach(async () => {
  await Promise.all(kernels.splice(0).map((kernel) => kernel.stop()));
  await Promise.all(sites.map((site) => site.stop()));
});

async function addConnection(index: number): Promise<void> {
  const ports = [port(index, 1), port(1 - index, 2), port(index, 2), port(index, 0)];
  await sites[index]?.ctl(
    `add connection r0 ${ports.map((one) => `127.0.0.1:${one}`).join(' ')} --memlimit=100M`,
  );
  await sites[index]?.ctl('set plugin r0 0 zstd');
}

interface Release {
  readonly name: string;
  readonly image: GuestImage | undefined;
  /** What `primary` and `secondary` are given. */
  readonly device: string;
  readonly up: (index: number, addresses: string) => string;
}
const [NET, RESYNC] = [
  '--protocol=A --ping-timeout=50 --socket-check-timeout=1',
  '--c-plan-ahead=0 --resync-rate=40M',
];
const releases: readonly Release[] = [
  {
    name: '9',
    image: imageWithDrbd9('two kernels through proxies'),
    device: 'r0',
    up: (index, addresses) => `drbdmeta --force 0 v09 /dev/vda internal create-md 1 >/dev/null
      drbdsetup new-resource r0 ${index}
      drbdsetup new-minor r0 0 0
      drbdsetup new-peer r0 ${1 - index} --_name=peer ${NET}
      drbdsetup peer-device-options r0 ${1 - index} 0 ${RESYNC}
      drbdsetup new-path r0 ${1 - index} ${addresses}
      drbdsetup attach 0 /dev/vda /dev/vda internal
      drbdsetup connect r0 ${1 - index}`,
  },
  {
    name: '8.4',
    image: imageWithDrbd84(),
    device: '0',
    up: (_, addresses) => `drbdmeta --force 0 v08 /dev/vda internal create-md >/dev/null
      drbdsetup new-resource r0
      drbdsetup new-minor r0 0 0
      drbdsetup attach 0 /dev/vda /dev/vda internal ${RESYNC}
      drbdsetup connect r0 ${addresses} ${NET}`,
  },
];

async function boot({ image, up }: Release, site: Site, index: number): Promise<KernelHost> {
  if (image === undefined) throw new Error('no image');
  const disk = path.join(site.directory, 'disk');
  const kernel = await KernelHost.start({ image }, `proxied-${process.pid}-${index}`, disk, 32, [
    port(index, 0),
  ]);
  kernels.push(kernel);
  await site.start();
  await addConnection(index);
  await kernel.sh(up(index, `ipv4:10.0.2.15:${port(index, 0)} ipv4:10.0.2.2:${port(index, 1)}`));
  return kernel;
}

async function replicate(release: Release): Promise<void> {
  sites = await Site.several(2);
  const [primary, secondary] = (await Promise.all(
    sites.map((site, index) => boot(release, site, index)),
  )) as [KernelHost, KernelHost];
  const [near] = sites as [Site];
  const shows = (what: RegExp): Promise<void> =>
    until(
      () => `${what}\n${near.log}`,
      async () => what.test(await primary.sh('drbdsetup status r0 --verbose')),
      180_000,
    );
  const dataOf = ({ disk }: KernelHost): Buffer => fs.readFileSync(disk).subarray(0, 24 * MiB);
  await shows(/connection:Connected/);
  await primary.sh(`drbdsetup primary ${release.device} --force`);
  await shows(/peer-disk:UpToDate/);
  expect(await near.metric('compression_ratio')).toBeGreaterThan(20);

  await near.ctl('set bwlimit r0 10k');
  // The kernel module lets the last close wait for the peer.
  await primary.sh('dd if=/dev/urandom of=/dev/drbd0 bs=1M count=4 oflag=direct >/dev/null 2>&1 &');
  await until('the burst is in the buffer', async () => (await near.metric('behind_bytes')) > 3 * MiB);
  expect(dataOf(primary).equals(dataOf(secondary))).toBe(false);

  await near.ctl('del connection r0');
  await shows(/connection:Connecting/);
  await addConnection(0);
  await shows(/peer-disk:UpToDate/);
  expect(await near.metric('original_bytes_total')).toBeLessThan(5 * MiB);
  await primary.sh(
    `dd if=/dev/urandom of=/dev/drbd0 bs=1M seek=8 count=2 oflag=direct; drbdsetup secondary ${release.device}`,
  );
  await primary.sh('drbdsetup down r0');
  expect(dataOf(primary).equals(dataOf(secondary))).toBe(true);
}

for (const release of releases)
  (release.image === undefined ? test.skip : test)(
    `DRBD ${release.name}: a first sync, a burst into the buffer, and a resync after the buffer is lost leave equal disks`,
    () => replicate(release),
    600_000,
  );

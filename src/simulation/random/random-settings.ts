import { type NetOptions, type ResourceOptions } from '../../options/option-values';
import { type ClusterSettings } from '../cluster/layout';
import { sectorsPerBlock as block } from '../checker/tagged-sectors';
import { RandomStream } from '../world/random-stream';

/** docs/internals/simulation.md describes them. */
export const WORKLOADS = [
  'basic',
  'full',
  'wide',
  'quorum',
  'copies',
  'grow',
  'reopen',
  'large',
  'fenced',
  'slow',
] as const;
export type Workload = (typeof WORKLOADS)[number];

/** 1 TiB, in sectors. */
const TERABYTE = 2 ** 31;

function hotSectors(random: RandomStream, dataSectors: number): number[] {
  const sectors: number[] = [];
  const blocks = dataSectors / block;
  for (let area = random.between(1, 4); area > 0; area--) {
    const start = random.below(blocks);
    for (let i = random.between(2, 24); i > 0 && start + i < blocks; i--) sectors.push((start + i) * block);
  }
  return sectors.length > 0 ? sectors : [0];
}

/** How many hosts a run has if nobody says it: most have two, which are fastest. */
export function randomHosts(seed: number): number {
  const fraction = RandomStream.fromSeed(seed).split('hosts').fraction();
  if (fraction < 0.7) return 2;
  if (fraction < 0.88) return 3;
  return fraction < 0.96 ? 4 : 5;
}

export function randomSettings(random: RandomStream, hosts: number, workload: Workload): ClusterSettings {
  const settings = settingsOf(random, hosts, workload);
  if (workload === 'basic' || !random.split('no data').chance(0.3)) return settings;
  return { ...settings, resource: { ...settings.resource, 'on-no-data-accessible': 'suspend-io' } };
}
function settingsOf(random: RandomStream, hosts: number, workload: Workload): ClusterSettings {
  const plain = plainSettings(random, hosts);
  if (workload === 'fenced') return withFencing(plain, random.split('fencing'));
  if (workload === 'slow') return withCongestion(plain, random.split('congestion'));
  if (workload === 'grow') return { ...plain, grows: true };
  if (workload === 'large') return ofTerabytes(plain, random.split('large'));
  if (workload === 'reopen') return { ...plain, resource: { 'auto-promote': true }, reopens: true };
  if (workload !== 'quorum' && workload !== 'copies') return plain;
  const settings = withQuorum(plain, random.split('quorum'));
  return workload === 'quorum' ? settings : withCopies(settings);
}
/** Disks that are empty at first, and never synced as a whole: a resync costs what it costs on a small one. */
function ofTerabytes(plain: ClusterSettings, random: RandomStream): ClusterSettings {
  const dataSectors = random.pick([TERABYTE, TERABYTE + 1000, 3 * TERABYTE]);
  const lastBlock = dataSectors - (dataSectors % block) - block;
  return {
    ...plain,
    garbage: false,
    dataSectors,
    hotSectors: [...hotSectors(random, dataSectors), lastBlock],
  };
}
function withCongestion(plain: ClusterSettings, random: RandomStream): ClusterSettings {
  const net: NetOptions = {
    ...plain.net,
    protocol: 'A',
    'on-congestion': random.chance(0.9) ? 'pull-ahead' : 'disconnect',
    'congestion-fill': random.pick([8, 32, 128]),
    ...(random.chance(0.3) && { 'csums-alg': 'crc32c' }),
  };
  const peerDevice = { ...plain.peerDevice, 'resync-without-replication': random.chance(0.7) };
  return { ...plain, net: { ...net, 'load-balance-paths': random.chance(0.2) }, peerDevice };
}
/** DRBD's guide allows two Primaries among two hosts, with protocol C and stonith. */
function withFencing(plain: ClusterSettings, random: RandomStream): ClusterSettings {
  const fencing = random.chance(0.6)
    ? 'resource-and-stonith'
    : random.pick(['resource-only', 'dont-care'] as const);
  const net: NetOptions = {
    ...plain.net,
    protocol: 'C',
    fencing,
    'allow-two-primaries': plain.hosts === 2 && fencing === 'resource-and-stonith' && random.chance(0.6),
    ...(random.chance(0.7) && { 'csums-alg': 'crc32c' }),
  };
  const disk = { ...plain.disk, 'rs-discard-granularity': random.pick([0, 16384]) };
  return { ...plain, dataSectors: 512, garbage: false, resource: { 'auto-promote': false }, net, disk };
}
const withCopies = (settings: ClusterSettings): ClusterSettings => ({
  ...settings,
  resource: { ...settings.resource, 'quorum-minimum-redundancy': 'majority' },
});
/** Only protocol C promises that what was acknowledged is where the quorum is. */
function withQuorum(plain: ClusterSettings, random: RandomStream): ClusterSettings {
  const { hosts } = plain;
  const diskless = new Set<number>(hosts > 2 && random.chance(0.5) ? [hosts - 1] : []);
  const majority = ((hosts - diskless.size) >> 1) + 1;
  return {
    ...plain,
    garbage: random.chance(0.7),
    resource: {
      ...plain.resource,
      quorum: random.pick(['majority', 'majority', 'all', majority] as const),
      ...randomNoQuorum(random),
      'on-suspended-primary-outdated': random.pick(['disconnect', 'force-secondary'] as const),
    },
    net: { ...plain.net, protocol: 'C' },
    diskless,
  };
}
export function randomNoQuorum(random: RandomStream): Pick<ResourceOptions, 'on-no-quorum'> {
  return { 'on-no-quorum': random.pick(['io-error', 'suspend-io'] as const) };
}

function plainSettings(random: RandomStream, hosts: number): ClusterSettings {
  // A whole number of bitmap words, or not.
  const dataSectors = random.pick([512, 1000, 2048]);
  return {
    hosts,
    dataSectors,
    garbage: true,
    hotSectors: hotSectors(random, dataSectors),
    resource: { 'auto-promote': random.chance(0.5) },
    net: {
      protocol: random.pick(['A', 'B', 'C', 'C', 'C'] as const),
      'ping-int': random.between(1, 10),
      'connect-int': random.between(1, 5),
      'ping-timeout': random.between(3, 10),
      timeout: random.between(10, 60),
      'max-epoch-size': random.pick([1, 4, 2048]),
      'verify-alg': 'crc32c',
      ...(random.chance(0.3) ? { 'cram-hmac-alg': 'sha1', 'shared-secret': 'secret' } : {}),
    },
    disk: { 'al-extents': 67, ...(random.chance(0.2) ? { 'md-flushes': true } : {}) },
    peerDevice: { 'resync-rate': 20000, 'c-min-rate': 0, 'resync-without-replication': false },
    diskless: new Set(),
    grows: false,
    reopens: false,
  };
}

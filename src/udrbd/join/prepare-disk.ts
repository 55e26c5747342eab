/** Decides what may be done to this node's disk, and does it. Data are overwritten only on the word of `--data-on`. */
import { createHash } from 'node:crypto';
import { computeLayout, INDEX_INTERNAL, MIN_DEVICE_BYTES } from '../../metadata/layout';
import { DEFAULT_BYTES_PER_BIT } from '../../metadata/superblock-flags';
import { type Cluster, MAX_PEERS } from '../cluster';
import { sizeText } from '../join-notes';
import { SetupError } from '../setup-error';
import { shellWord } from '../shell-word';
import { contentsOf, type DiskContents, isEmpty, isInUse, looksUnused } from './disk-contents';
import { type Joining } from './joining';
import { run } from './programs';
import { type ResourceState } from './resource-state';

type DiskStep = 'make-file' | 'set-size' | 'wipe' | 'create-md' | 'stamp' | 'declare-good';

/** File systems whose size drbdmeta checks before it takes the end of the disk. */
const MEASURED = ['ext2', 'ext3', 'ext4', 'xfs', 'jfs', 'reiserfs'];

/** The device UUID by which `join` knows meta-data that it has made for this cluster. */
const stampOf = ({ name, secret }: Cluster): bigint =>
  createHash('sha256').update(`device-uuid ${name} ${secret}`).digest().readBigUInt64BE();

const dataBytes = (deviceBytes: number): number =>
  computeLayout({
    ...{ deviceBytes, index: INDEX_INTERNAL, maxPeers: MAX_PEERS, bytesPerBit: DEFAULT_BYTES_PER_BIT },
    ...{ alStripes: 1, alStripeSize4k: 8 },
  }).usableSectors * 512;

function refuseData({ cluster, me }: Joining, disk: string, { kind, metaData, isFile }: DiskContents): never {
  const data = kind === undefined ? [] : [`a file system or other data (${kind})`];
  const found = [...data, ...(metaData === undefined ? [] : ['DRBD meta-data'])].join(' and ') || 'data';
  const erase = isFile
    ? cluster.size === undefined
      ? 'create the file again'
      : `rm ${shellWord(disk)}`
    : `blkdiscard -z -f ${shellWord(disk)}`;
  throw new SetupError(
    `${disk} holds ${found}. Nothing was changed. Say which node has the data to keep, the same on every node:\n` +
      `  --data-on ${me.name}\tthis disk is copied over the others\n` +
      '  --data-on OTHER\tthis disk is overwritten\n' +
      `If no node has data to keep, empty the disk (${erase}) and join again.`,
  );
}

/** Meta-data takes the end of the disk: the data have to end before it. */
function keepData(
  { cluster }: Joining,
  disk: string,
  contents: DiskContents,
  growth: readonly DiskStep[],
): DiskStep[] {
  const hasRoom =
    (growth.length > 0 && dataBytes(cluster.size ?? 0) >= contents.bytes) ||
    MEASURED.includes(contents.kind ?? '') ||
    isEmpty(disk, contents);
  if (hasRoom) return [...growth, 'create-md', 'stamp', 'declare-good'];
  const needed = Math.ceil((contents.bytes - dataBytes(contents.bytes)) / 1024 ** 2);
  throw new SetupError(
    `meta-data would take the last ${needed} MiB of ${disk}, and join cannot tell whether its data (${contents.kind ?? 'of an unknown kind'}) end before that.\n` +
      (contents.isFile
        ? "Give 'udrbd init' a --size that is larger than the file. Or, if"
        : 'Enlarge the disk or shrink the data. When') +
      ` that space is unused, run this and join again:\n  drbdmeta ${cluster.nodes[0]?.minor} v09 ${shellWord(disk)} internal create-md ${MAX_PEERS}`,
  );
}

function planWithMetaData(
  joining: Joining,
  disk: string,
  contents: DiskContents,
  isOurs: boolean,
): DiskStep[] {
  const { me, dataOn } = joining;
  if (!isOurs) {
    if (dataOn === undefined) refuseData(joining, disk, contents);
    return dataOn === me ? ['stamp', 'declare-good'] : ['wipe', 'create-md', 'stamp'];
  }
  if (contents.metaData?.isJustCreated !== true) return [];
  if (dataOn === me) return ['declare-good'];
  // A join with --data-on was cut short: this disk must not be treated as an empty one.
  if (dataOn === undefined && !looksUnused(disk, 1024 ** 2)) refuseData(joining, disk, contents);
  return [];
}

/** Changes nothing. */
export function planDisk(joining: Joining, state: ResourceState | undefined): readonly DiskStep[] {
  const { cluster, me, dataOn } = joining;
  const { disk } = me;
  const isAttached = state?.isAttached === true;
  if (disk === undefined || (isAttached && (!state.isJustCreated || state.hasGoodData))) return [];
  const contents = contentsOf(disk);
  if (contents === undefined) {
    if (dataOn === me) throw new SetupError(`--data-on ${me.name}: there is no ${disk} here`);
    if (disk.startsWith('/dev/'))
      throw new SetupError(`there is no ${disk} here; lsblk lists the block devices`);
    if (cluster.size === undefined)
      throw new SetupError(
        `there is no ${disk} here: make it (truncate -s 10G), or give 'udrbd init' a --size`,
      );
    return ['make-file', 'set-size', 'create-md', 'stamp'];
  }
  if (!isAttached && isInUse(disk, contents))
    throw new SetupError(`${disk} is in use: mounted, or below another device. Nothing was changed.`);
  if (contents.metaData !== undefined)
    return planWithMetaData(
      joining,
      disk,
      contents,
      isAttached || contents.metaData.deviceUuid === stampOf(cluster),
    );
  const growth = contents.isFile && contents.bytes < (cluster.size ?? 0) ? (['set-size'] as const) : [];
  if (growth.length === 0 && contents.bytes < MIN_DEVICE_BYTES)
    throw new SetupError(`${disk} has only ${contents.bytes} bytes`);
  if (dataOn === me) return keepData(joining, disk, contents, growth);
  if (isEmpty(disk, contents)) return [...growth, 'create-md', 'stamp'];
  if (dataOn === undefined) refuseData(joining, disk, contents);
  return [...growth, 'wipe', 'create-md', 'stamp'];
}

export function prepareDisk({ cluster, me }: Joining, steps: readonly DiskStep[]): void {
  const { name, size = 0 } = cluster;
  const { disk = '', minor } = me;
  const actions: Record<DiskStep, () => void> = {
    'make-file': () => run('install', '-D', '-m', '600', '/dev/null', disk),
    'set-size': () => run('truncate', '-s', sizeText(size), disk),
    // drbdmeta does not cut the end off a file system.
    wipe: () => run('dd', 'if=/dev/zero', `of=${disk}`, 'bs=68K', 'count=1', 'conv=notrunc,fsync'),
    'create-md': () => run('drbdadm', 'create-md', '--force', `--max-peers=${MAX_PEERS}`, name),
    stamp: () =>
      run('drbdmeta', `${minor}`, 'v09', disk, 'internal', 'write-dev-uuid', stampOf(cluster).toString(16)),
    // Before it connects: the leader must never find this disk as new as the empty ones.
    'declare-good': () => {
      run('drbdadm', 'adjust', '--skip-net', name);
      run('drbdadm', 'primary', '--force', name);
      run('drbdadm', 'secondary', name);
    },
  };
  for (const step of steps) actions[step]();
}

/** Decides what may be done to this node's disk. Data are overwritten only on the word of `--data-on`. */
import { DiskState } from '../../contract/states';
import { shellWord } from '../../program/shell';
import {
  type ActivityLogGeometry,
  computeLayout,
  INDEX_INTERNAL,
  MIN_DEVICE_BYTES,
} from '../../metadata/layout';
import { type MetaRecord } from '../../metadata/meta-record';
import { DEFAULT_BYTES_PER_BIT, UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { diskfulNodes, MAX_PEERS } from '../cluster';
import { fileBytes, logArguments, logGeometry } from '../log-size';
import { setUpAnew } from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import { isToReserve } from '../sparse-files';
import { contentsOf, type DiskContents, isEmpty, looksUnused } from './disk-contents';
import { type Joining } from './joining';
import { ask } from '../../command/programs';
import { checkRoom } from './reserve-space';
import { type ResourceState } from './resource-state';
import { deviceStamp } from './stamps';
import { requireMountedStorage } from '../../command/storage';
import { claim } from '../claim/claim';
import { isSameFile } from '../claim/same-storage';

export type DiskStep =
  | 'detach'
  | 'make-file'
  | 'wipe-data'
  | 'wipe-meta-data'
  | 'set-size'
  | 'create-md'
  | 'reserve'
  | 'stamp-empty'
  | 'stamp'
  | 'declare-good';

export interface DiskPlan {
  readonly steps: readonly DiskStep[];
  /** Undefined if there is no disk yet. */
  readonly contents: DiskContents | undefined;
}

interface Disk extends DiskContents {
  readonly path: string;
}

const MIB = 1024 ** 2;

export const dataBytes = (deviceBytes: number, log: ActivityLogGeometry, maxPeers = MAX_PEERS): number =>
  computeLayout({
    ...{ deviceBytes, index: INDEX_INTERNAL, maxPeers, bytesPerBit: DEFAULT_BYTES_PER_BIT },
    ...{ alStripes: log.alStripes, alStripeSize4k: log.alStripeSize4k },
  }).usableSectors * 512;

export function describeContents({ kinds, metaData }: DiskContents): string {
  const data = kinds.length === 0 ? [] : [`a file system or other data (${kinds.join(', ')})`];
  return [...data, ...(metaData.length === 0 ? [] : ['DRBD meta-data'])].join(' and ') || 'data';
}

export function refuseData(
  { cluster, me, hasSource }: Joining,
  disk: Disk,
  what = describeContents(disk),
): never {
  if (hasSource === true)
    throw new SetupError(
      `${disk.path} holds ${what}. Nothing was changed. To overwrite it with the present data, repeat this command with --data-on OTHER, where OTHER is a node that is UpToDate.`,
    );
  const erase = disk.isFile
    ? cluster.size === undefined
      ? 'create the file again'
      : `rm ${shellWord(disk.path)}`
    : `blkdiscard -z -f ${shellWord(disk.path)}`;
  throw new SetupError(
    `${disk.path} holds ${what}. Nothing was changed. Say which node has the data to keep, the same on every node:\n` +
      `  --data-on ${me.name}\tthis disk is copied over the others\n` +
      '  --data-on OTHER\tthis disk is overwritten\n' +
      `If no node has data to keep, empty the disk (${erase}) and repeat this command.`,
  );
}

/** Data that do not tell their size end where the old meta-data begin, or else with the disk. */
const endOfData = ({ dataEnd, metaData, bytes }: Disk): number => dataEnd ?? metaData[0]?.start ?? bytes;

function refuseCut({ cluster, me }: Joining, disk: Disk, room: number): never {
  const needed = Math.ceil((endOfData(disk) - room) / MIB);
  const kinds = disk.kinds.join(', ') || 'of an unknown kind';
  const enlarge = disk.isFile
    ? "Give 'udrbd init' a --size that is larger than the file"
    : 'Enlarge the disk';
  if (disk.dataEnd !== undefined)
    throw new SetupError(
      `meta-data would overwrite the last ${needed} MiB of the data (${kinds}) on ${disk.path}. Nothing was changed.\n` +
        `${enlarge}, or shrink that filesystem to ${Math.floor(room / 1024)} KiB.`,
    );
  const byHand =
    disk.metaData.length === 0
      ? ` Or, if that space is unused, repeat the command after this one:\n  drbdmeta ${me.minor} v09 ${shellWord(disk.path)} internal ${['create-md', ...logArguments(cluster.logBytes), MAX_PEERS].join(' ')}`
      : '';
  throw new SetupError(
    `meta-data would take the last ${needed} MiB of ${disk.path}, and join cannot tell whether its data (${kinds}) end before that. Nothing was changed.\n${enlarge}.${byHand}`,
  );
}

/** The disk gets new meta-data whatever it had: old UUIDs could make a peer's other data look the same. */
function keepData(joining: Joining, disk: Disk, growth: readonly DiskStep[]): DiskStep[] {
  const log = logGeometry(joining.cluster.logBytes);
  const room = dataBytes(growth.length > 0 ? fileBytes(joining.cluster) : disk.bytes, log);
  if (endOfData(disk) > room) refuseCut(joining, disk, room);
  // The old meta-data are then no longer where DRBD looks.
  if (growth.length > 0) return [...growth, 'create-md', 'stamp', 'declare-good'];
  if (disk.metaData.some(({ superblockByte }) => superblockByte < endOfData(disk)))
    throw new SetupError(
      `${disk.path} has a superblock of DRBD within its data. Nothing was changed. Enlarge the disk, and repeat this command.`,
    );
  // create-md would convert other formats, and does not overwrite an activity log of another shape.
  const isInTheWay = disk.metaData.some(
    ({ format, record }) =>
      format !== 'v09' || record.alStripes !== log.alStripes || record.alStripeSize4k !== log.alStripeSize4k,
  );
  const wipe = isInTheWay ? (['wipe-meta-data'] as const) : [];
  return [...wipe, 'create-md', 'stamp', 'declare-good'];
}

function planNewMember(joining: Joining, disk: Disk, mayBeEmpty: boolean): DiskStep[] {
  const { cluster, me, dataOn } = joining;
  const growth = disk.isFile && disk.bytes < fileBytes(cluster) ? (['set-size'] as const) : [];
  if (growth.length === 0 && disk.bytes < MIN_DEVICE_BYTES)
    throw new SetupError(`${disk.path} has only ${disk.bytes} bytes`);
  if (mayBeEmpty && isEmpty(disk.path, disk))
    return [
      ...(disk.metaData.length > 0 ? (['wipe-meta-data'] as const) : []),
      ...growth,
      ...(['create-md', 'stamp-empty', 'stamp'] as const),
      ...(dataOn === me ? (['declare-good'] as const) : []),
    ];
  if (dataOn === undefined) refuseData(joining, disk);
  if (dataOn === me) return keepData(joining, disk, growth);
  return ['wipe-meta-data', 'wipe-data', ...growth, 'create-md', 'stamp'];
}

/** Without this check, DRBD would refuse the new peer, and this disk at the next start. */
function checkSlots({ cluster, me }: Joining, disk: Disk): void {
  const slots = disk.metaData[0]?.record.bmMaxPeers ?? MAX_PEERS;
  const peers = diskfulNodes(cluster).length - 1;
  if (slots >= peers) return;
  const { name } = cluster;
  throw new SetupError(
    `the meta-data on ${disk.path} have bitmap slots for ${slots} of the ${peers} peers. Nothing was changed.\n` +
      `While another disk is UpToDate, run this on ${me.name}, which starts a full sync, and try again:\n` +
      `  drbdadm detach ${name} && drbdadm create-md --max-peers=${MAX_PEERS} ${name} && drbdadm attach ${name}`,
  );
}

/** It has been given meta-data, and no data yet. */
function planUnused(joining: Joining, disk: Disk): DiskStep[] {
  const { me, dataOn } = joining;
  const room = disk.metaData[0]?.start ?? 0;
  if (dataOn === me && endOfData(disk) > room) refuseCut(joining, disk, room);
  if (dataOn === me) return ['declare-good'];
  // A join with --data-on was cut short.
  if (dataOn === undefined && !looksUnused(disk.path, MIB)) refuseData(joining, disk);
  return [];
}

const isOfOtherNode = ({ nodeId }: MetaRecord, { me }: Joining): boolean => nodeId >= 0 && nodeId !== me.id;

/** A node that is added again gets a new node-id. Or two nodes' disks were swapped. */
function planFormerMember(joining: Joining, disk: Disk, nodeId: number): DiskStep[] {
  const { cluster, me, dataOn } = joining;
  if (dataOn !== undefined) return planNewMember(joining, disk, false);
  const owner = cluster.nodes.find(({ id }) => id === nodeId)?.name;
  if (owner !== undefined)
    throw new SetupError(
      `${disk.path} is the disk of ${owner}, not of ${me.name}. Nothing was changed. Give each node its own disk back, and repeat this command. If this is only a copy of that disk, overwrite it by adding --data-on ${owner}.`,
    );
  return refuseData(
    { ...joining, hasSource: true },
    disk,
    `a copy of ${cluster.name} from before a node was removed`,
  );
}

function planExisting(
  joining: Joining,
  disk: Disk,
  state: ResourceState | undefined,
  isInstalled: boolean,
): DiskStep[] {
  const isAttached = state?.isAttached === true;
  // The disk has grown since it was last attached: attaching moves the meta-data to its new end.
  const metaDataAtFormerEnd = [
    'drbdmeta',
    `${joining.me.minor}`,
    'v09',
    disk.path,
    'internal',
    'read-dev-uuid',
  ] as const;
  if (!isAttached && isInstalled && disk.metaData.length === 0 && ask(...metaDataAtFormerEnd) !== undefined)
    return [];
  const record = disk.metaData.find(({ format, start }) => format === 'v09' && start !== undefined)?.record;
  // DRBD would refuse it, and only after the other nodes have been changed.
  if (!isAttached && record?.deviceUuid === deviceStamp(joining.cluster) && isOfOtherNode(record, joining))
    return planFormerMember(joining, disk, record.nodeId);
  const isNew = isAttached ? state.isJustCreated : record?.currentUuid === UUID_JUST_CREATED;
  // A disk that was replaced with drbdadm has no stamp.
  const isMember =
    isAttached ||
    record?.deviceUuid === deviceStamp(joining.cluster) ||
    (record !== undefined && isInstalled && !isNew && joining.dataOn === undefined);
  if (!isMember) return planNewMember(joining, disk, disk.metaData.length === 0 || (isInstalled && isNew));
  checkSlots(joining, disk);
  return isNew && state?.hasGoodData !== true ? planUnused(joining, disk) : [];
}

function planMissing({ cluster, me, dataOn }: Joining, disk: string): DiskStep[] {
  if (dataOn === me) throw new SetupError(`--data-on ${me.name}: there is no ${disk} here`);
  if (disk.startsWith('/dev/'))
    throw new SetupError(`there is no ${disk} here; lsblk lists the block devices`);
  if (cluster.size === undefined)
    throw new SetupError(
      `there is no ${disk} here: make it (truncate -s 10G), or give 'udrbd init' a --size`,
    );
  requireMountedStorage(disk);
  return ['make-file', 'set-size', 'create-md', 'stamp-empty', 'stamp'];
}

function refuseDeleted({ cluster: { name } }: Joining, disk: string, { peers }: ResourceState): never {
  const remedy = peers.some((peer) => peer.disk === DiskState.UpToDate)
    ? `run 'drbdadm detach ${name}' on this node, and try again: a new disk then gets the data from a peer`
    : `no connected peer is UpToDate: save the data with 'udrbd backup --as-is ${name} FILE' now, before ${name} is taken down`;
  throw new SetupError(
    `${disk} is attached, but no longer exists. If it was moved, move it back. Else ${remedy}.`,
  );
}

/** After create-md, which makes a hole of the bitmap; before the stamps, so that a run that is cut short does it again. */
function withSpace({ cluster }: Joining, disk: string, steps: readonly DiskStep[]): readonly DiskStep[] {
  if (!steps.includes('create-md') || !isToReserve(cluster, disk)) return steps;
  checkRoom(cluster, disk);
  return steps.toSpliced(steps.indexOf('create-md') + 1, 0, 'reserve');
}

/** Changes nothing. `isInstalled`: the configuration of this node has the resource already, with this disk. */
export function planDisk(joining: Joining, state: ResourceState | undefined, isInstalled: boolean): DiskPlan {
  const { disk } = joining.me;
  if (disk === undefined) return { steps: [], contents: undefined };
  if (state?.isAttached === true && !isSameFile(state.backingDevice, disk)) {
    if (!state.peers.some((peer) => peer.disk === DiskState.UpToDate))
      throw new SetupError(
        `${disk} can take the place of ${state.backingDevice} only while a connected peer is UpToDate`,
      );
    const { steps, contents } = planDisk({ ...joining, hasSource: true }, undefined, isInstalled);
    if (steps.includes('declare-good'))
      throw new SetupError(
        `--data-on: ${disk} is to get its data from a peer. To keep what is on it instead: ${setUpAnew(joining.cluster)}`,
      );
    return { steps: ['detach', ...steps], contents };
  }
  if (state?.isAttached !== true) claim(joining.cluster.name, { disk });
  const contents = contentsOf(disk);
  if (contents !== undefined)
    return {
      steps: withSpace(joining, disk, planExisting(joining, { ...contents, path: disk }, state, isInstalled)),
      contents,
    };
  if (state?.isAttached === true) refuseDeleted(joining, disk, state);
  return { steps: withSpace(joining, disk, planMissing(joining, disk)), contents };
}

/** How large a device the disk holds once it is set up, and once its file has the new size. */
export function roomOf(
  { cluster, me }: Joining,
  { steps, contents }: DiskPlan,
): { readonly now: number; readonly grown: number } | undefined {
  if (me.disk === undefined || (contents === undefined && !steps.includes('make-file'))) return undefined;
  const size = fileBytes(cluster);
  const bytes = steps.includes('set-size') ? size : (contents?.bytes ?? 0);
  const record = steps.includes('create-md') ? undefined : contents?.metaData[0]?.record;
  const room = (all: number): number =>
    dataBytes(all, record ?? logGeometry(cluster.logBytes), record?.bmMaxPeers);
  const grown = contents?.isFile === false ? bytes : Math.max(size, bytes);
  return { now: room(bytes), grown: room(grown) };
}

/** When a disk can be backed up, and how long a write may wait for that. */
import { type ResourceFacts } from '../../contract/refusals';
import { type DeviceSnapshot, type ResourceSnapshot } from '../../contract/snapshot';
import {
  DiskState,
  diskStateName,
  ReplicationState as Repl,
  Role,
  WriteOrdering,
} from '../../contract/states';
import { badBlocksText } from '../../diagnosis/bad-blocks';

const AS_TARGET: readonly Repl[] = [
  Repl.StartingSyncT,
  Repl.WFBitMapT,
  Repl.WFSyncUUID,
  Repl.SyncTarget,
  Repl.PausedSyncT,
];
/** Milliseconds; less than `down` waits for a silent disk. */
const LONGEST_HOLD = 5000;

export const DISK_GONE = 'the disk has failed or was detached, or the daemon is being reloaded';

export const sizeOf = ({ statistics }: DeviceSnapshot): number => (statistics?.size ?? 0) * 512;

/** Only protocol C keeps the order of writes on a Secondary that does not keep that of epochs. */
const mixesEpochs = ({ statistics, connections }: ResourceSnapshot): boolean =>
  statistics?.writeOrdering === WriteOrdering.None &&
  connections.some(({ info, options }) => info.role === Role.Primary && (options.protocol ?? 'C') !== 'C');

/** Why a backup of this volume cannot begin, or go on with the `size` at which it has begun. */
export function obstacleTo(
  resource: ResourceSnapshot,
  volume: number,
  takesInconsistent: boolean,
  size: number | undefined,
): string | undefined {
  const name = `${resource.name}/${volume}`;
  const device = resource.devices.find((each) => each.volume === volume);
  if (device === undefined) return `there is no volume ${name}`;
  const { disk } = device.info;
  if (disk < DiskState.Inconsistent && size !== undefined) return DISK_GONE;
  if (disk < DiskState.Inconsistent)
    return `${name} has no usable disk here (${diskStateName(disk)}). Take the backup on a node that is UpToDate`;
  const isTarget = resource.connections.some(({ peerDevices }) =>
    peerDevices.some((peer) => peer.volume === volume && AS_TARGET.includes(peer.info.replication)),
  );
  if (isTarget) return `${name} is the target of a resync. Take the backup after that, or on the sync source`;
  if (disk === DiskState.Inconsistent && !takesInconsistent)
    return `the disk of ${name} is Inconsistent. Take the backup on a node that is UpToDate, or give --inconsistent`;
  if (sizeOf(device) === 0) return `${name} has no size yet`;
  return sizeOf(device) < (size ?? 0) ? `${name} has shrunk` : undefined;
}

/** Besides those, at the moment of the backup. It reads the disk itself, which has old data in a block that a resync has lost. */
export function obstacleToCut(
  resource: ResourceSnapshot,
  facts: readonly ResourceFacts[],
  wanted: ReadonlyMap<number, unknown>,
): string | undefined {
  for (const { volume, badBlocks } of facts.flatMap(({ volumes }) => volumes))
    if (badBlocks !== undefined && wanted.has(volume))
      return `the disk of ${resource.name}/${volume} cannot give ${badBlocksText(badBlocks)}: see 'drbdadm why'`;
  return mixesEpochs(resource)
    ? "with 'disk-drain no' and protocol A or B, a Secondary writes out of order. Take the backup on the Primary"
    : undefined;
}

/** Milliseconds that a write may be held back: well below what makes the engine drop the disk, or a peer drop this node. */
export function holdLimit({ devices, connections }: ResourceSnapshot): number {
  const tenths = [
    ...devices.map(({ disk }) => disk?.options['disk-timeout'] ?? 0),
    ...connections.map(({ options }) => (options['ko-count'] ?? 0) * (options.timeout ?? 0)),
  ];
  return Math.min(LONGEST_HOLD, ...tenths.filter((limit) => limit > 0).map((limit) => (limit * 100) / 4));
}

/** Whose data is newer, by the generation identifiers of all disks, attached or not. */
import { type Hex64 } from '../../contract/snapshot';
import { DiskState } from '../../contract/states';
import { type Generation, type HostState } from '../host-state';

/** Of the first one to the second. `diverged`: each has writes that the other lacks. */
export type Relation = 'same' | 'older' | 'newer' | 'diverged' | 'unrelated';

/** The lowest bit only tells the role. */
const bare = (uuid: Hex64): bigint => BigInt(`0x${uuid}`) >> 1n;
const JUST_CREATED = 2n;

export const isSameUuid = (one: Hex64, other: Hex64): boolean => bare(one) === bare(other);
export const isBlankUuid = (uuid: Hex64): boolean => bare(uuid) === 0n || bare(uuid) === JUST_CREATED;
const isAmong = (uuid: Hex64, uuids: readonly Hex64[]): boolean =>
  !isBlankUuid(uuid) && uuids.some((one) => isSameUuid(one, uuid));
export const descendsFrom = ({ bitmap, history }: Generation, uuid: Hex64): boolean =>
  isAmong(uuid, [...bitmap, ...history]);

/** In the order of the handshake's rules (engine.md 5.7). */
export function relationOf(one: Generation, other: Generation): Relation {
  const [isBlank, isOtherBlank] = [isBlankUuid(one.current), isBlankUuid(other.current)];
  if (isBlank || isOtherBlank) return isBlank === isOtherBlank ? 'same' : isBlank ? 'older' : 'newer';
  if (isSameUuid(one.current, other.current)) return 'same';
  for (const list of ['bitmap', 'history'] as const) {
    const [isOlder, isNewer] = [isAmong(one.current, other[list]), isAmong(other.current, one[list])];
    if (isOlder !== isNewer) return isOlder ? 'older' : 'newer';
  }
  const hasCommonPast = (['bitmap', 'history'] as const).some((list) =>
    one[list].some((uuid) => isAmong(uuid, other[list])),
  );
  return hasCommonPast ? 'diverged' : 'unrelated';
}

/** `none`: it has no disk on purpose, or an empty one. */
export function generationOf(state: HostState, volume: number): Generation | 'none' | 'unknown' {
  const { resource, configured, facts } = state;
  const device = resource?.devices.find((one) => one.volume === volume);
  const wanted = configured?.volumes.find((one) => one.volume === volume);
  if (device?.statistics !== undefined && device.info.disk >= DiskState.Inconsistent) {
    const ofPeers = (resource?.connections ?? []).flatMap(({ peerDevices }) =>
      peerDevices.flatMap((one) =>
        one.volume === volume && one.statistics ? [one.statistics.bitmapUuid] : [],
      ),
    );
    return {
      current: device.statistics.currentUuid,
      bitmap: facts?.volumes.find((one) => one.volume === volume)?.bitmapUuids ?? ofPeers,
      history: device.statistics.historyUuids,
      isConsistent: device.info.disk > DiskState.Inconsistent,
    };
  }
  const hasDisk = wanted?.hasDisk ?? device?.info.intentionalDiskless !== true;
  if (!hasDisk || wanted?.stored === 'no-meta-data') return 'none';
  return typeof wanted?.stored === 'object' ? wanted.stored : 'unknown';
}

/** A dump that is older than the meta-data in place would erase the record of the writes since, and no resync would copy them. */
import { bitmapBits } from '../metadata/bitmap-geometry';
import { bitsOnDevice } from '../metadata/mark-extents';
import { type MetaRecord } from '../metadata/meta-record';
import { ownerOf } from '../metadata/slot-owners';
import { DeviceFlag, hasLogToApply } from '../metadata/superblock-flags';
import { type BitmapCollector } from './bitmap-collector';
import { readRows } from './bitmap-rows';
import { type MetaData } from './open-meta-data';
import { refuse } from './tool';

/** `dump` has the slots that it gets on the disk. */
export function refuseStaleDump(inPlace: MetaData, dump: MetaRecord, bitmap: BitmapCollector): void {
  if (inPlace.found === 'none') return;
  const reason = signOfUse(inPlace, dump, bitmap);
  if (reason === undefined) return;
  refuse(
    10,
    `Restore refused: the dump is older than the meta-data in place, ${reason}.\n` +
      'The peers would never get the writes since the dump. Make a new dump, and restore that.\n' +
      "To give up their record on purpose, as after you have put back the data of the dump's time, run wipe-md first.\n",
  );
}

// The lowest bit only tells the role.
const isSameUuid = (one: bigint, two: bigint): boolean => one > 1n && one >> 1n === two >> 1n;

/** A peer's dump is as easily at hand as the disk's own. */
function isOfSameData(stored: MetaRecord, dump: MetaRecord): boolean {
  const isOfPeer = stored.nodeId !== dump.nodeId && isSameUuid(stored.currentUuid, dump.currentUuid);
  return isOfPeer || (stored.deviceUuid !== 0n && stored.deviceUuid === dump.deviceUuid);
}

const GOOD_DATA = DeviceFlag.CONSISTENT | DeviceFlag.WAS_UP_TO_DATE;

function signOfUse(inPlace: MetaData, dump: MetaRecord, bitmap: BitmapCollector): string | undefined {
  const { record } = inPlace;
  if (hasLeftUuid(record, dump.currentUuid)) return 'which have a newer current UUID';
  if (!isOfSameData(record, dump)) return undefined;
  if ((dump.flags & ~record.flags & GOOD_DATA) !== 0)
    return 'which have become Outdated or Inconsistent since';
  if (hasLogToApply(record.flags) && !hasLogToApply(dump.flags))
    return 'whose node has crashed as Primary since';
  return losesBits(inPlace, dump, bitmap) ? 'which mark more blocks out of sync' : undefined;
}

function hasLeftUuid({ currentUuid, historyUuids, peers }: MetaRecord, uuid: bigint): boolean {
  const past = [...historyUuids, ...peers.map(({ bitmapUuid }) => bitmapUuid)];
  return !isSameUuid(uuid, currentUuid) && past.some((other) => isSameUuid(uuid, other));
}

function losesBits(inPlace: MetaData, dump: MetaRecord, bitmap: BitmapCollector): boolean {
  const { record } = inPlace;
  if (record.bmBytesPerBit !== dump.bmBytesPerBit) return false;
  const bits = bitmapBits(Math.min(record.effectiveSize, dump.effectiveSize), record.bmBytesPerBit);
  const slots = record.bmMaxPeers;
  const dumped = Array.from({ length: slots }, (_, slot) => {
    const owner = ownerOf(record, slot);
    const target = dump.peers[owner]?.bitmapIndex ?? (ownerOf(dump, slot) < 0 ? slot : -1);
    return bitmap.wordsOf(target);
  });
  for (const { first, words } of readRows(inPlace, 'meta_restore_md'))
    for (let at = 0; at < words.length; at++) {
      const word = words[at] ?? 0;
      if (word === 0) continue;
      const row = first + Math.floor(at / slots);
      const kept = dumped[at % slots]?.(row) ?? word;
      if (kept !== word && (word & ~kept & bitsOnDevice(32 * row, bits)) !== 0) return true;
    }
  return false;
}

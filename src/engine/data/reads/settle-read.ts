/**
 * Data that a Primary has read must not change unless they are written. After a crash, disks with the same current UUID may differ in the
 * writes that were in flight, and the next read may come from another disk. So under quorum a read first creates a new current UUID that
 * absent disks lack. While connected disks may differ, it compares them and writes the data that it returns to all of them.
 */
import { DiskState, Role } from '../../../contract/states';
import { UUID_FLAG } from '../../../wire/uuids110';
import { hasPrimaryPeer, peerSays } from '../../facts/derived';
import { hasOwnData, isOwnDiskAbsent, servesData } from '../../facts/node-data';
import { hasLostWrites } from '../../facts/unflushed-writes';
import { APP_WRITES, IntervalKind } from '../../model/interval-set';
import { hasBitsIn, outOfSyncBits } from '../../model/meta-data';
import { type Device, type PeerDevice, wantsBitmap } from '../../model/objects';
import { type ReadRequest } from '../../model/read-request';
import { overlap, type SectorRange, without } from '../../sector-range';
import { WriteRequest } from '../../model/write-request';
import { whenAll } from '../../when-all';
import { wakeConflicts } from '../conflicts';
import { namesAsPrimary } from '../peers';
import { startWrite, writeFlow } from '../writes/admit-write';
import { answer } from './ask-peer';
import { readOwnCopy, readPeerCopies, upToDateBacking } from './copies';
import { handleReadError } from './read-errors';
import { reliesOnForwardedCommit } from './read-lease';

const isSolePrimary = ({ resource: { isPrimary, usesQuorum, connections } }: Device): boolean =>
  isPrimary &&
  usesQuorum &&
  connections.every((peer) => peer.now.peerRole !== Role.Primary && peer.options.protocol === 'C');

/**
 * An absent disk, ours or a peer's, may have our current UUID but different last writes. Or only the commit after the UUID can show that it
 * is Outdated.
 */
export const readNeedsUuid = (device: Device): boolean =>
  device.newUuid.isNeeded &&
  device.hasData &&
  isSolePrimary(device) &&
  (isOwnDiskAbsent(device) || device.peerDevices.some(mayHaveOtherWrites) || reliesOnForwardedCommit(device));

const mayHaveOtherWrites = (peer: PeerDevice): boolean =>
  wantsBitmap(peer) &&
  peer.now.pdsk !== DiskState.UpToDate &&
  (!peer.device.hasWritten || hasLostWrites(peer) || outOfSyncBits(peer) > 0);

/**
 * These sectors may still change without a new write: an earlier read has chosen a copy and is writing it back, or a node that was demoted by
 * force has not waited for its write.
 */
export const mayStillChange = ({ io, resource }: Device, { sector, sectors }: SectorRange): boolean =>
  io.intervals.find(sector, sectors, IntervalKind.SettlingRead) !== undefined ||
  (io.intervals.find(sector, sectors, IntervalKind.PeerWrite) !== undefined && !hasPrimaryPeer(resource));

/** UUIDs that report STABLE or name another Primary are from before our promotion, and the peer may have set bits since. */
const hidesDifferences = (peer: PeerDevice): boolean =>
  peerSays(peer, UUID_FLAG.STABLE | UUID_FLAG.CRASHED_PRIMARY) || !namesAsPrimary(peer, peer.resource.nodeId);

const differsFromServers = (peer: PeerDevice): boolean =>
  peerSays(peer, UUID_FLAG.FROM_UDRBD) &&
  peer.device.peerDevices.some(
    (other) =>
      other !== peer &&
      servesData(other) &&
      (hidesDifferences(peer) || peer.uuids?.bitmapUuids[other.peerNodeId] !== 0n),
  );

function differsFromUs(peer: PeerDevice, { sector, sectors }: SectorRange): boolean {
  if (peer.peerBits > 0 && peerSays(peer, UUID_FLAG.FROM_UDRBD)) return true;
  return outOfSyncBits(peer) > 0 && hasBitsIn(peer, sector, sectors);
}

/** Our disk serves no read yet, but may become UpToDate as it is. */
const isUndecided = ({ now }: Device): boolean => now.disk === DiskState.Consistent;

export function copiesMayDiffer(device: Device, range: SectorRange): boolean {
  const differs = (peer: PeerDevice): boolean =>
    hasOwnData(device)
      ? differsFromUs(peer, range)
      : differsFromServers(peer) || (isUndecided(device) && differsFromUs(peer, range));
  return device.peerDevices.some((peer) => servesData(peer) && differs(peer)) && isSolePrimary(device);
}

/** The sectors in which some copy is not `data`. */
export function differing(
  { sector, sectors }: SectorRange,
  data: Uint8Array,
  copies: readonly Uint8Array[],
): SectorRange[] {
  const ranges: { sector: number; sectors: number }[] = [];
  for (let index = 0; index < sectors; index++) {
    const [from, last] = [index * 512, ranges.at(-1)];
    const own = data.subarray(from, from + 512);
    if (copies.every((copy) => own.every((byte, at) => byte === copy[from + at]))) continue;
    if (last !== undefined && last.sector + last.sectors === sector + index) last.sectors++;
    else ranges.push({ sector: sector + index, sectors: 1 });
  }
  return ranges;
}

/** Reads all copies and makes them equal. `again` restarts the read; `plainly` falls back to a normal read if no disk could be read. */
export function readAndSettle(request: ReadRequest, again: () => void, plainly: () => void): void {
  const { device, sector, sectors, into } = request;
  const { intervals } = device.io;
  const overwritten: SectorRange[] = [];
  const watch = { intervalKind: IntervalKind.SettlingRead, serial: 0, sector, sectors, overwritten };
  intervals.forEach(sector, sectors, APP_WRITES, (write) => overwritten.push(write));
  intervals.insert(watch);
  const end = (then: () => void): void => {
    intervals.remove(watch);
    wakeConflicts(device);
    then();
  };
  readAllCopies(request, (copies) => {
    const [data, ...others] = copies.filter((copy) => copy !== undefined);
    if (data === undefined) return end(plainly);
    into.set(data);
    let hasFailed = false;
    const writeBack = (part: SectorRange, done: () => void): void => {
      const bytes = data.subarray((part.sector - sector) * 512).subarray(0, part.sectors * 512);
      // A write that waits for the activity log is not in `overwritten` yet, and would go first.
      const isObsolete = (): boolean =>
        overwritten.some((write) => overlap(write, part)) ||
        intervals.find(part.sector, part.sectors, APP_WRITES) !== undefined;
      const onIoDone = (error: number): void => ((hasFailed ||= error !== 0), done());
      const waiter = { isObsolete, onIoDone };
      startWrite(
        new WriteRequest(writeFlow, device, 'write', part.sector, part.sectors, waiter, bytes, false, false),
      );
    };
    // A disk that was lost or could not be read may differ anywhere.
    const unequal = copies.includes(undefined) ? [{ sector, sectors }] : differing(request, data, others);
    const parts = unequal.flatMap((part) => without(part, overwritten));
    whenAll(parts, writeBack, () =>
      end(hasFailed || readNeedsUuid(device) ? again : () => answer(request, 0)),
    );
  });
}

/** Our own copy comes first. */
function readAllCopies(request: ReadRequest, done: (copies: (Uint8Array | undefined)[]) => void): void {
  const { device, sector, into } = request;
  const backing = upToDateBacking(device);
  const servers = (): PeerDevice[] => device.peerDevices.filter(servesData);
  const withPeers = (...own: (Uint8Array | undefined)[]): void =>
    readPeerCopies(device, request, servers, (copies) => done([...own, ...copies.values()]));
  if (backing === undefined) return isUndecided(device) ? withPeers(undefined) : withPeers();
  readOwnCopy(backing, sector, new Uint8Array(into.length), (own) => {
    if (own === undefined) handleReadError(device, backing, request);
    withPeers(own);
  });
}

/** Sends and receives P_OUT_OF_SYNC, which sets out-of-sync bits on a peer without sending the data (wire-protocol.md 10.6). */
import { ReplicationState, Role } from '../../contract/states';
import { type BitRange, type DeviceBitmap } from '../bitmap/device-bitmap';
import { type BackingDevice } from '../disk/backing-device';
import { isConnected, isOrBecomesSyncSource, isOrBecomesSyncTarget, isSyncTarget } from '../facts/derived';
import { IntervalKind } from '../model/interval-set';
import { type PeerDevice } from '../model/objects';
import { ResyncInterval, targetRunOf } from '../model/resync-run';
import { sendOutOfSync } from '../send/packet-sender';

const ANSWERS = IntervalKind.ResyncRequest | IntervalKind.ResyncWrite;

export function setBitsByPeer(peerDevice: PeerDevice, sector: number, sectors: number): void {
  setBitsFor(peerDevice, sector, sectors);
  // The peer's data there have changed since a verify found them different.
  const { backing } = peerDevice.device;
  if (backing?.differing.remove(peerDevice.peerNodeId, backing.bitmap.coveredBits(sector, sectors)))
    backing.storeDiffering();
  // A sync target reports blocks from its own source. A Primary's writes, however, have reached our other sync sources, and a resync from
  // one of those may end before the resync with this peer begins.
  if (peerDevice.connection.now.peerRole !== Role.Primary) return;
  for (const other of peerDevice.device.peerDevices)
    if (other !== peerDevice && isOrBecomesSyncTarget(other.now.repl)) setBitsFor(other, sector, sectors);
}

/** The resync after Ahead exchanges no bitmaps, so the bits that were set earlier are sent as P_OUT_OF_SYNC. */
export function announceAllBits(peerDevice: PeerDevice): void {
  const { bitmapSlot, device } = peerDevice;
  const bitmap = device.backing?.bitmap;
  if (bitmap === undefined) return;
  for (const run of bitmap.runs(bitmapSlot)) announceBits(peerDevice, bitmap, run);
}
export function announceBits(peerDevice: PeerDevice, bitmap: DeviceBitmap, bits: BitRange): void {
  const end = Math.min(bitmap.sectorOfBit(bits.end), bitmap.sectors);
  for (let sector = bitmap.sectorOfBit(bits.from); sector < end; sector += MOST_SECTORS)
    sendOutOfSync(peerDevice, sector, Math.min(MOST_SECTORS, end - sector));
}

/** The peer already has our bitmap, or reports being our sync target: it must be told of every bit that we set from now on. */
export const takesOurBits = ({ now, connection, session: { lastReplState } }: PeerDevice): boolean =>
  isOrBecomesSyncSource(now.repl) || (isConnected(connection) && isSyncTarget(lastReplState));

/** Another node is going to resync these blocks to us, so a copy that the peer takes now will be out of date. */
export const isToBeReplaced = (
  { device, bitmapSlot }: PeerDevice,
  bitmap: DeviceBitmap,
  sector: number,
  sectors: number,
): boolean =>
  device.peerDevices.some(
    (other) =>
      other.bitmapSlot !== bitmapSlot &&
      isOrBecomesSyncTarget(other.now.repl) &&
      bitmap.anyInRange(other.bitmapSlot, sector, sectors),
  );

function setBitsFor(peerDevice: PeerDevice, sector: number, sectors: number): void {
  const { device, bitmapSlot, now, io } = peerDevice;
  if (device.backing && device.backing.bitmap.setRange(bitmapSlot, sector, sectors) > 0) io.hasNewBits = true;
  // Neither the peer ack of an earlier write nor the reply to an earlier request may clear the bit: they are about the old data.
  if (isOrBecomesSyncTarget(now.repl)) device.io.resyncMarks++;
  if (io.resync)
    device.io.intervals.forEach(sector, sectors, ANSWERS, (interval) => {
      if (interval instanceof ResyncInterval && interval.source === peerDevice)
        interval.setAgain.push({ sector, sectors });
    });
  // Rewinds a scan that has passed these blocks. Without replication the next pass does that, or this one would never end.
  const run = targetRunOf(peerDevice);
  if (run && now.repl === ReplicationState.SyncTarget && now.peerReplication)
    run.scanFrom(Math.min(run.nextBit, Math.floor(sector / 8)));
}

/**
 * The blocks that are out of sync for the source will be replaced, so they are set out of sync for every other node too. Returns the number
 * of newly set bits. `spared`: other sync sources, which get the bits only if this source has its turn, before its first request.
 */
export function setAllBitsForOthers(
  source: PeerDevice,
  bitmap: DeviceBitmap,
  spared: readonly PeerDevice[] = [],
): number {
  const { bitmapSlot, device } = source;
  const sparedSlots = spared.map((other) => other.bitmapSlot);
  source.io.hasNewBits ||= spared.length > 0;
  for (const other of device.peerDevices) {
    if (other === source || spared.includes(other)) continue;
    other.connection.io.replacements++;
    if (waitsForItsTurn(other))
      for (const bits of newlySet(bitmap, bitmapSlot, other.bitmapSlot)) announceBits(other, bitmap, bits);
  }
  return bitmap.spreadSlot(bitmapSlot, sparedSlots);
}
/**
 * A resync changes these blocks, so every node but the source may now differ from us, until the source's P_PEERS_IN_SYNC or equal UUIDs at
 * the end show otherwise. The bits are in the same page as those of the source, so both reach the disk together.
 */
export function setBitsForOthers(
  source: PeerDevice,
  backing: BackingDevice,
  sector: number,
  sectors: number,
): void {
  for (const other of source.device.peerDevices) {
    if (other === source || !isConnected(other.connection)) continue;
    const isNews = waitsForItsTurn(other) && backing.bitmap.setRange(other.bitmapSlot, sector, sectors) > 0;
    if (isNews || takesOurBits(other)) sendOutOfSync(other, sector, sectors);
  }
  backing.setInAllSlots(sector, sectors, source.bitmapSlot);
  source.device.io.resyncMarks++;
}

/**
 * A second sync source, which has to be told of new bits: otherwise it would report to third nodes that we still have the blocks that it
 * resynced, or wrote as Primary. It already knows the bits that were set when the bitmaps were exchanged. Not a source
 * whose resync ends in this very change: it would keep the bits, and begin another resync.
 */
const waitsForItsTurn = ({ next, connection, session }: PeerDevice): boolean =>
  isConnected(connection) &&
  (isSyncTarget(next.repl) || (next.repl === ReplicationState.WFBitMapT && session.peerBitmap.isReceived));

/** Before a pass of the resync. True: bits were set since the last one, and have to be stored first. */
export function takeNewBits(source: PeerDevice, bitmap: DeviceBitmap): boolean {
  const { hasNewBits } = source.io;
  source.io.hasNewBits = false;
  return setAllBitsForOthers(source, bitmap) > 0 || hasNewBits;
}

/** Bits that are set in slot `from` and not in slot `to`. */
function* newlySet(bitmap: DeviceBitmap, from: number, to: number): Generator<BitRange> {
  for (const run of bitmap.runs(from))
    for (let next = bitmap.findNextClear(to, run.from); next < run.end;) {
      const set = bitmap.findNext(to, next);
      const end = Math.min(set < 0 ? run.end : set, run.end);
      yield { from: next, end };
      next = bitmap.findNextClear(to, end);
    }
}
/** 1 GiB: a kernel module reads the size in a packet as a 32-bit int. */
export const MOST_SECTORS = 1 << 21;

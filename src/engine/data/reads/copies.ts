/**
 * Reads each disk's copy of a range, for the repair of read errors and for the scrub. Nothing is locked: a `RangeWatch` tells afterwards
 * where the copies should have been equal.
 */
import { DiskState, Role } from '../../../contract/states';
import { type BackingDevice } from '../../disk/backing-device';
import { currentUuidOf } from '../../facts/data-trust';
import { actsAsEstablished, isSyncSource } from '../../facts/derived';
import { differingBlocks } from '../../facts/verify-choice';
import { APP_WRITES, type Interval, IntervalKind } from '../../model/interval-set';
import { sameUuid } from '../../model/lineage';
import { hasBitsIn } from '../../model/meta-data';
import { type Device, type PeerDevice } from '../../model/objects';
import { ReadRequest } from '../../model/read-request';
import { sourceRunOf } from '../../model/resync-run';
import { overlap, type SectorRange } from '../../sector-range';
import { type WaiterHandle, whenStateChanges } from '../../model/waiters';
import { type ErrnoCode } from '../../ports';
import { noteOverwritten, wakeConflicts } from '../conflicts';
import { handleDiskError } from '../disk/disk-errors';
import { writeLocally } from '../disk/local-write';
import { isConnectedUpToDate } from '../peers';
import { unackedWritesOf, writesOf } from '../writes/logged-writes';
import { askPeer, knowsBadBlocks } from './ask-peer';

/** `bytes` is undefined if the copy could not be read. */
export type CopyDone = (bytes: Uint8Array | undefined) => void;

export const upToDateBacking = ({ now, backing }: Device): BackingDevice | undefined =>
  now.disk === DiskState.UpToDate ? backing : undefined;

export const upToDatePeers = ({ peerDevices }: Device): PeerDevice[] =>
  peerDevices.filter(isConnectedUpToDate).filter(({ now }) => actsAsEstablished(now.repl));

/** Our sync target has a valid copy of the range: it is in sync there, or the bits come only from the crash of a Primary. */
function targetHasCopy(peer: PeerDevice, range: SectorRange | undefined): boolean {
  const { now, device } = peer;
  const { backing } = device;
  if (!isSyncSource(now.repl) || !now.replication || !knowsBadBlocks(peer) || !backing) return false;
  if (range === undefined || !hasBitsIn(peer, range.sector, range.sectors)) return true;
  const shared = sourceRunOf(peer)?.sharedUuid;
  return shared !== undefined && sameUuid(shared, currentUuidOf(device)) && differingBlocks(peer) === 0;
}
/** The peers that our disk can be repaired from: in `range`, or else in some block. */
export function peersWithCopy(device: Device, range?: SectorRange): PeerDevice[] {
  return [...upToDatePeers(device), ...device.peerDevices.filter((peer) => targetHasCopy(peer, range))];
}

export function readOwnCopy(
  backing: BackingDevice,
  sector: number,
  into: Uint8Array,
  done: CopyDone,
  forScrub = false,
): void {
  const waiter = backing.holdUntil((error) => done(error === 0 && !backing.aborted ? into : undefined));
  backing.readData(sector, into, waiter, forScrub);
}

/** If `into` is shorter than the range, it gets the digest of verify-alg: only a udrbd peer may be asked for that. */
export function readPeerCopy(
  peer: PeerDevice,
  range: SectorRange,
  into: Uint8Array,
  done: CopyDone,
  forScrub = false,
): void {
  const waiter = { onIoDone: (error: ErrnoCode) => done(error === 0 ? into : undefined) };
  const whole = isSyncSource(peer.now.repl) ? 'target-copy' : forScrub ? 'scrub' : 'copy';
  const wanted = into.length < range.sectors * 512 ? 'digest' : whole;
  const { sector, sectors } = range;
  askPeer(new ReadRequest(() => undefined, peer.device, sector, sectors, into, waiter, wanted), peer);
}

/** The byte at which the peer's hole at `sector` ends; 0 if it cannot tell. Only for a peer that knows bad blocks. */
export function findPeerData(peer: PeerDevice, sector: number, done: (offset: number) => void): void {
  const into = new Uint8Array(8);
  const waiter = { onIoDone: () => done(Number(new DataView(into.buffer).getBigUint64(0))) };
  askPeer(new ReadRequest(() => undefined, peer.device, sector, 1, into, waiter, 'next-data'), peer);
}

/**
 * Reads the range from these peers. A Primary is asked last: its reply follows, in one stream, every write that another peer's copy may
 * include, so the watch has seen those writes.
 */
export function readPeerCopies(
  device: Device,
  range: SectorRange,
  peersOf: (device: Device, range: SectorRange) => readonly PeerDevice[],
  done: (copies: ReadonlyMap<PeerDevice, Uint8Array | undefined>) => void,
  forScrub = false,
): void {
  const copies = new Map<PeerDevice, Uint8Array | undefined>();
  const ask = (role: Role, then: () => void): void => {
    const peers = peersOf(device, range).filter(({ connection }) => connection.now.peerRole === role);
    let left = peers.length;
    if (left === 0) device.resource.soon(then);
    for (const peer of peers) {
      // The order of the copies does not depend on which peer replies first.
      copies.set(peer, undefined);
      readPeerCopy(
        peer,
        range,
        new Uint8Array(range.sectors * 512),
        (bytes) => {
          copies.set(peer, bytes);
          if (--left === 0) then();
        },
        forScrub,
      );
    }
  };
  ask(Role.Secondary, () => ask(Role.Primary, () => done(copies)));
}

const WRITES = APP_WRITES | IntervalKind.PeerWrite | IntervalKind.ResyncWrite;

/** Records where in a range the UpToDate disks may legitimately differ, at any time since the watch was created. */
export class RangeWatch implements Interval {
  readonly intervalKind = IntervalKind.Watch;
  serial = 0;
  readonly sector: number;
  readonly sectors: number;
  /** `noteOverwritten` adds to it; a change of state adds the whole range. */
  readonly overwritten: SectorRange[];
  private readonly waiter: WaiterHandle;

  constructor(
    readonly device: Device,
    { sector, sectors }: SectorRange,
  ) {
    [this.sector, this.sectors] = [sector, sectors];
    this.overwritten = this.unsettled();
    device.io.intervals.insert(this);
    this.waiter = whenStateChanges(device.resource, () => this.overwritten.push(this) > 0);
  }
  close(): void {
    this.overwritten.push(this);
    this.device.io.intervals.remove(this);
    this.waiter.remove();
  }
  /** Returns a test, valid for this input, of whether a part of the range has not changed on any disk, so that all should be equal. */
  quietness(): (part: SectorRange) => boolean {
    const busy = [...this.overwritten, ...this.unsettled()];
    return (part) => !busy.some((other) => overlap(other, part));
  }

  /** Writes that are not yet known to be on every disk, and ranges with out-of-sync bits. */
  private unsettled(): SectorRange[] {
    const { device, sector, sectors } = this;
    const { resource, io } = device;
    if (resource.twopc.remoteActive || io.suspendCount > 0 || io.isResending) return [this];
    const writes: SectorRange[] = [...writesOf(device), ...unackedWritesOf(device)];
    const found = writes.filter((write) => overlap(write, this));
    io.intervals.forEach(sector, sectors, WRITES, (write) => found.push(write));
    if (upToDatePeers(device).some((peer) => hasBitsIn(peer, sector, sectors))) found.push(this);
    return found;
  }
}

/** Writes the peers' data to our disk. A watch must have seen no change there up to this input. Other writes wait for this one. */
export function rewriteOwnCopy(
  device: Device,
  backing: BackingDevice,
  sector: number,
  data: Uint8Array,
  done: (error: ErrnoCode) => void,
): void {
  const write = { intervalKind: IntervalKind.PeerWrite, serial: 0, sector, sectors: data.length / 512 };
  noteOverwritten(device, write);
  device.io.intervals.insert(write);
  const waiter = backing.holdUntil((error) => {
    device.io.intervals.remove(write);
    wakeConflicts(device);
    if (error !== 0) {
      backing.setInAllSlots(sector, write.sectors);
      handleDiskError(device, 'drbd_endio_write_sec_final', 'data');
    }
    done(error);
  });
  const request = { ...write, operation: 'write', data, fua: true, mayUnmap: false } as const;
  writeLocally(device, backing, request, waiter);
}

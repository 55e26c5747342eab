/**
 * Blocks that our disk cannot read are fetched from the peers and written back, which makes a drive remap the sectors. A block that no peer
 * has becomes a bad block (bitmap/bad-blocks.ts). The policy on-io-error (engine.md 9.3) applies only to a disk that keeps failing while
 * another one has the data, or beside a kernel module, which applies it at once.
 */
import { DiskState } from '../../../contract/states';
import { type BackingDevice } from '../../disk/backing-device';
import { isConnected, isSyncSource } from '../../facts/derived';
import { writableBacking } from '../../facts/may-write';
import { logLine } from '../../model/object-log';
import { type Device, type PeerDevice, wantsBitmap } from '../../model/objects';
import { overlap, type SectorRange, without } from '../../sector-range';
import { whenStateChanges } from '../../model/waiters';
import { hasNode } from '../../node-mask';
import { sameBytes } from '../block-packets';
import { handleDiskError } from '../disk/disk-errors';
import { onePer } from '../../one-per';
import { setOutOfSync } from '../peers';
import { knowsBadBlocks } from './ask-peer';
import {
  peersWithCopy,
  RangeWatch,
  readOwnCopy,
  readPeerCopies,
  rewriteOwnCopy,
  upToDateBacking,
  upToDatePeers,
} from './copies';

const BLOCK_SECTORS = 8;
/** A disk with more errors than this within this many milliseconds counts as dying. */
const [MOST_ERRORS, ERRORS_COUNT_FOR] = [64, 600_000];
/** How often a repair is tried while the block is being written, and the milliseconds between two tries. */
const [TRIES, PAUSE] = [50, 100];
/** Before a block counts as bad, it is read again this often, for at most this many milliseconds. */
const [REREADS, REREADS_TAKE] = [12, 5000];
/** Delay of a detach, in milliseconds per node id: two disks that fail together must not both rely on the other one. */
export const DETACH_IN_TURN = 1000;
const PLACE = 'drbd_endio_read_sec_final';

/** `repairing`: ask again soon. `bad`: the range has a block without a copy. `failed`: on-io-error has been applied. */
export type ReadErrorOutcome = 'repairing' | 'bad' | 'failed';

/** From the first call on, every change of state is a reason to look for copies of the disk's bad blocks. */
export const watchBadBlocks = onePer(
  (backing: BackingDevice, device: Device) => new Repairs(device, backing),
);

/** A read for a peer has failed. No copy of a known bad block is sought then: two nodes would ask each other forever. */
export const handleServedReadError = (device: Device, backing: BackingDevice, range: SectorRange) =>
  watchBadBlocks(backing, device).add(range, PLACE);

/** A read for this node has failed. `place`: where it was noticed, for the log. */
export function handleReadError(
  device: Device,
  backing: BackingDevice,
  range: SectorRange,
  place = PLACE,
): ReadErrorOutcome {
  const known = watchBadBlocks(backing, device);
  const outcome = known.add(range, place);
  if (outcome === 'bad') known.enqueue(range, place, 0);
  return outcome;
}

/** The majority of the disks has other data here. From now on our copy is not served, backed up or resynced. */
export function noteDamaged(device: Device, range: SectorRange): void {
  const backing = upToDateBacking(device);
  if (backing === undefined || range.sector + range.sectors > device.size) return;
  const repairs = watchBadBlocks(backing, device);
  if (backing.bad.addDamaged(range)) backing.writeSuperblock();
  else repairs.enqueue(range, PLACE, 0);
}

/** A range of whole blocks in which a read has failed. */
interface Suspect extends SectorRange {
  readonly place: string;
  /** The number of its blocks that failed again when read singly. */
  failures: number;
}

const hasUpToDatePeer = (device: Device): boolean => upToDatePeers(device).length > 0;

/** Our sync target would wait for us forever, although a disk that we reach only through others may be able to serve it. */
const blocksOtherSource = ({ resource, peerDevices }: Device): boolean =>
  !resource.isPrimary &&
  peerDevices.some(({ now }) => isSyncSource(now.repl)) &&
  peerDevices.some(isBehindPeers);

const isBehindPeers = (peer: PeerDevice): boolean =>
  peer.now.pdsk === DiskState.DUnknown &&
  wantsBitmap(peer) &&
  hasNode(peer.resource.members, peer.peerNodeId);

/** Repairs block by block, because a disk does not say which part of a request it cannot read. */
class Repairs {
  /** The ranges that await repair; the first is in progress. */
  private suspects: Suspect[] = [];
  /** Scheduler times of the recent errors, and of the recent log lines. */
  private errors: number[] = [];
  private logged: number[] = [];

  constructor(
    private readonly device: Device,
    private readonly backing: BackingDevice,
  ) {
    whenStateChanges(device.resource, () => {
      const hasHelp = upToDateBacking(device) === backing && peersWithCopy(device).length > 0;
      for (const range of hasHelp ? backing.bad.ranges() : []) this.enqueue(range, PLACE, 1);
      return backing.closed;
    });
  }

  add(range: SectorRange, place: string): ReadErrorOutcome {
    const { device, backing } = this;
    if (this.isUsable) {
      if (backing.bad.touchDamaged(range.sector, range.sectors)) this.enqueue(range, place, 0);
      if (backing.bad.overlaps(range.sector, range.sectors))
        return this.suspects.some((one) => overlap(one, range)) ? 'repairing' : 'bad';
      if (peersWithCopy(device, range).length > 0 || !this.isBesideKernel) {
        this.enqueue(range, place, 0);
        return 'repairing';
      }
    }
    this.giveUp([{ sector: range.sector, sectors: range.sectors, place }, ...this.suspects]);
    return 'failed';
  }
  /** The first `begun` suspects do not count as covering the range, since their repair may be past it already. */
  enqueue({ sector, sectors }: SectorRange, place: string, begun: number): void {
    const first = sector - (sector % BLOCK_SECTORS);
    const end = Math.min(this.device.size, Math.ceil((sector + sectors) / BLOCK_SECTORS) * BLOCK_SECTORS);
    const suspect = { sector: first, sectors: end - first, place, failures: 0 };
    if (without(suspect, this.suspects.slice(begun)).length === 0) return;
    if (this.suspects.push(suspect) === 1) this.look(suspect, first, TRIES);
  }

  private get isUsable(): boolean {
    return writableBacking(this.device) === this.backing && !this.backing.aborted;
  }
  /** A connected disk belongs to a kernel module, or to a udrbd release that does not know bad blocks. */
  private get isBesideKernel(): boolean {
    return this.device.peerDevices.some(
      (peer) =>
        isConnected(peer.connection) && peer.now.pdsk >= DiskState.Inconsistent && !knowsBadBlocks(peer),
    );
  }
  private giveUp(failed: readonly Omit<Suspect, 'failures'>[] = this.suspects): void {
    const { device, backing } = this;
    this.suspects = [];
    for (const { sector, sectors, place } of backing.scope.isOver ? [] : failed) {
      backing.setInAllSlots(sector, sectors);
      handleDiskError(device, place, 'data');
    }
  }
  /** Applies on-io-error after this node's delay, unless ours is the last UpToDate disk by then. */
  private giveUpInTurn(block: SectorRange, reason: string, mayLeave = hasUpToDatePeer): void {
    const { resource } = this.device;
    resource.after(resource.nodeId * DETACH_IN_TURN, () => {
      if (!this.isUsable || !mayLeave(this.device)) return;
      logLine(this.device, 'error', reason);
      this.giveUp([{ ...block, place: PLACE }]);
    });
  }
  private countError(block: SectorRange): void {
    const now = this.device.resource.time;
    this.errors = [...this.errors.filter((time) => now - time < ERRORS_COUNT_FOR).slice(-MOST_ERRORS), now];
    const reason = `More than ${MOST_ERRORS} read errors in ${ERRORS_COUNT_FOR / 60_000} minutes.`;
    if (this.errors.length > MOST_ERRORS) this.giveUpInTurn(block, reason);
  }

  private look(suspect: Suspect, sector: number, tries: number): void {
    if (this.suspects[0] !== suspect) return;
    const block = { sector, sectors: Math.min(BLOCK_SECTORS, suspect.sector + suspect.sectors - sector) };
    if (block.sectors <= 0) {
      if (suspect.failures === 0) this.countError({ sector: suspect.sector, sectors: suspect.sectors });
      this.suspects.shift();
      const [next] = this.suspects;
      return next && this.look(next, next.sector, TRIES);
    }
    const goOn = (): void => this.look(suspect, sector + block.sectors, TRIES);
    const tryAgain = (): void => this.look(suspect, sector, tries - 1);
    this.isReadable(block, goOn, () => {
      const readsNothing = (): void =>
        this.giveUpInTurn(
          block,
          'The disk fails every read.',
          (device) => hasUpToDatePeer(device) || blocksOtherSource(device),
        );
      if (suspect.failures++ === 0) this.probe(() => undefined, readsNothing);
      if (tries === 0) this.noteBad(block, goOn);
      else this.fetch(block, goOn, tryAgain);
    });
  }
  private isReadable({ sector, sectors }: SectorRange, yes: () => void, no: () => void): void {
    if (!this.isUsable) return this.giveUp();
    readOwnCopy(this.backing, sector, new Uint8Array(sectors * 512), (bytes) => (bytes ? yes() : no()));
  }
  /** No copy is taken if the peers differ: copying the wrong one would make it the majority. */
  private fetch(block: SectorRange, goOn: () => void, tryAgain: () => void): void {
    const { device } = this;
    if (upToDateBacking(device) === undefined) return this.noteBad(block, goOn);
    const watch = new RangeWatch(device, block);
    readPeerCopies(device, block, peersWithCopy, (copies) => {
      const [data, ...others] = [...copies.values()].filter((bytes) => bytes !== undefined);
      const isQuiet = watch.quietness()(block);
      watch.close();
      if (!this.isUsable) this.giveUp();
      else if (!isQuiet) device.resource.after(PAUSE, tryAgain);
      else if (data && others.every((other) => sameBytes(other, data))) this.writeBack(block, data, goOn);
      else if (block.sectors > 1 && copies.size > 0)
        this.fetchLostSectors(block, () => this.noteBad(block, goOn));
      else this.noteBad(block, goOn);
    });
  }
  /** Fetches single sectors: a peer has those that were written since the block was lost. */
  private fetchLostSectors({ sector, sectors }: SectorRange, goOn: () => void): void {
    if (sectors === 0) return goOn();
    const next = (): void => this.fetchLostSectors({ sector: sector + 1, sectors: sectors - 1 }, goOn);
    if (this.backing.bad.findLost(sector, 1)) this.fetch({ sector, sectors: 1 }, next, next);
    else next();
  }
  private writeBack(block: SectorRange, data: Uint8Array, goOn: () => void): void {
    const { device, backing } = this;
    const where = `sector ${block.sector}+${block.sectors}`;
    const isFaultOfDisk = !backing.bad.holdsWrongData(block.sector, block.sectors);
    const confirmed = (): void => {
      logLine(device, 'warning', `Read error repaired from a peer: ${where}`);
      if (isFaultOfDisk) this.countError(block);
      goOn();
    };
    const staysBad = (): void => {
      this.giveUpInTurn(block, `Still unreadable after it was rewritten: ${where}`);
      this.noteBad(block, goOn);
    };
    // A crashed Primary's copy may differ from that of an absent node in a write that was not flushed.
    if (upToDatePeers(device).length === 0)
      for (const peer of device.peerDevices) if (!isConnected(peer.connection)) setOutOfSync(peer, block);
    rewriteOwnCopy(device, backing, block.sector, data, (error) =>
      error === 0 ? this.isReadable(block, confirmed, staysBad) : this.giveUp(),
    );
  }
  /** No peer has a copy. */
  private noteBad(block: SectorRange, goOn: () => void): void {
    const { device, backing } = this;
    if (backing.bad.overlaps(block.sector, block.sectors)) return goOn();
    if (!this.isUsable || this.isBesideKernel) return this.giveUp();
    const readAgain = (left: number, until: number): void =>
      this.isReadable(block, goOn, () => {
        if (left > 0 && device.resource.time < until) return readAgain(left - 1, until);
        this.ifDiskReads(() => {
          backing.bad.addUnreadable(block.sector, block.sectors);
          this.log(`Bad block, and no peer has a copy to repair it: sector ${block.sector}+${block.sectors}`);
          goOn();
        });
      });
    this.ifDiskReads(() => readAgain(REREADS, device.resource.time + REREADS_TAKE));
  }
  /** Calls `then` unless the disk reads neither its first nor its last block: that fault may pass, so it makes no bad blocks. */
  private ifDiskReads(then: () => void): void {
    const { backing } = this;
    this.probe(then, () => {
      this.suspects = [];
      this.log('The disk fails every read, and no peer has its data.');
      // A disk that has vanished fails this write too, and is then detached.
      backing.writeSuperblock();
    });
  }

  private probe(reads: () => void, readsNothing: () => void): void {
    const { backing } = this;
    const read = (offset: number, otherwise: () => void): void => {
      if (!this.isUsable) return this.giveUp();
      const waiter = backing.holdUntil((error) => (error === 0 ? reads() : otherwise()));
      backing.dataDisk.read(offset, new Uint8Array(4096), waiter);
    };
    read((Math.floor(backing.dataDisk.size / 4096) - 1) * 4096, () => read(0, readsNothing));
  }

  private log(text: string): void {
    const now = this.device.resource.time;
    this.logged = this.logged.filter((time) => now - time < ERRORS_COUNT_FOR);
    if (this.logged.length >= MOST_ERRORS) return;
    this.logged.push(now);
    logLine(this.device, 'error', text);
  }
}

/** The only writer of stamps: they count up while a disk is written to, and the peers store them (docs/internals/stamps.md). */
import { DiskState, ReplicationState } from '../../contract/states';
import { NO_STAMP, type Stamp } from '../../metadata/stamps';
import { NODE_SLOTS } from '../../metadata/superblock-flags';
import { onePer } from '../one-per';
import { exchangesStamps, stampAtPeer, stampFor } from '../facts/set-back';
import { markDirty } from '../model/meta-data';
import { type Device, type PeerDevice } from '../model/objects';
import { sendStamp } from '../send/tell-stamp';
import { type TimerHandle } from '../ports';

/** Milliseconds between two writes for stamps: of the superblock; of the vote, while the disk has them too. */
const [INTERVAL, VOTE_INTERVAL] = [1000, 60_000];

const witnessesOf = ({ peerDevices }: Device): PeerDevice[] =>
  peerDevices.filter((peer) => peer.now.repl > ReplicationState.Off && exchangesStamps(peer));

function editStamps(device: Device, edit: (stamp: Stamp, node: number) => Stamp): void {
  const superblock = device.backing?.superblock;
  if (superblock === undefined) return;
  const { stamps = [] } = superblock;
  superblock.stamps = Array.from({ length: NODE_SLOTS }, (_, node) => edit(stamps[node] ?? NO_STAMP, node));
  markDirty(device);
}
const editStamp = ({ device, peerNodeId }: PeerDevice, change: Partial<Stamp>): void =>
  editStamps(device, (stamp, node) => (node === peerNodeId ? { ...stamp, ...change } : stamp));

/** Stores at once after a quiet interval, and once more after the last write. */
class Stamper {
  private isPausing = false;
  private isWritten = false;
  private hasNews = false;
  private voteTimer: TimerHandle | undefined;
  /** By node id: what the peers have reported, which outlasts their connections. */
  private readonly heard = new Map<number, number>();

  constructor(private readonly device: Device) {}

  noteWritten(): void {
    this.isWritten = true;
    if (this.isPausing) return;
    this.store();
    // That stamp may have overtaken this write.
    this.isWritten = true;
  }
  /** `isNews`: it is not stored yet. */
  noteHeard(node: number, stamp: number, isNews: boolean): void {
    this.heard.set(node, stamp);
    if (!isNews) return;
    this.hasNews = true;
    if (!this.isPausing) this.store();
  }
  /** The vote keeps them too: a node whose disk has failed, or is missing after a boot, still counts for quorum. */
  storeInVote(): void {
    const { resource, vote, now, backing } = this.device;
    if (!resource.usesQuorum) return;
    const onDisk = backing?.superblock.stamps?.map(({ seen }) => seen) ?? [];
    const known = (node: number): number =>
      now.disk >= DiskState.Inconsistent
        ? (onDisk[node] ?? 0)
        : Math.max(onDisk[node] ?? 0, vote.stamps[node] ?? 0, this.heard.get(node) ?? 0);
    const stamps = Array.from({ length: NODE_SLOTS }, (_, node) => known(node));
    if (stamps.some((stamp, node) => stamp !== (vote.stamps[node] ?? 0)))
      vote.setStamps(stamps.slice(0, stamps.findLastIndex(Boolean) + 1));
  }
  private storeInVoteLater(): void {
    const { device } = this;
    this.voteTimer ??= device.resource.after(VOTE_INTERVAL, () => {
      this.voteTimer = undefined;
      if (!device.unregistered && !device.resource.downInProgress) this.storeInVote();
    });
  }

  private store(): void {
    const { device } = this;
    this.isPausing = (this.isWritten || this.hasNews) && !device.unregistered;
    if (!this.isPausing) return;
    device.resource.after(INTERVAL, () => this.store());
    // Snapshots of all disks are taken meanwhile, and have to agree.
    if (device.resource.now.suspUser) return;
    const isWritten = this.isWritten;
    this.isWritten = this.hasNews = false;
    if (device.backing === undefined) this.storeInVote();
    else if (device.now.disk >= DiskState.Inconsistent) this.storeOnDisk(isWritten);
  }
  private storeOnDisk(isWritten: boolean): void {
    const { device } = this;
    const witnesses = witnessesOf(device);
    for (const peer of isWritten ? witnesses : []) countUp(peer);
    device.backing?.syncSuperblock(() => witnessesOf(device).forEach(sendStamp));
    if (device.resource.usesQuorum) this.storeInVoteLater();
  }
}
const stamperOf = onePer((device: Device) => new Stamper(device));

const countUp = (peer: PeerDevice): void =>
  editStamp(peer, { given: Math.max(stampFor(peer).given, stampAtPeer(peer)) + 1, wasSetBack: false });

/** What to call for each write to the disk. */
export function stampingWrites(device: Device): (() => void) | undefined {
  const stamper = stamperOf(device);
  return device.resource.host.settings.usesStamps === true ? () => stamper.noteWritten() : undefined;
}

export function noteReportedStamp(peer: PeerDevice, stamp: Pick<Stamp, 'given' | 'seen'>): void {
  peer.session.reportedStamp = stamp;
  if (peer.now.repl > ReplicationState.Off) takeStamp(peer);
}
function takeStamp(peer: PeerDevice): void {
  const { device, peerNodeId, session } = peer;
  const given = session.reportedStamp?.given ?? 0;
  const isNews = given > stampFor(peer).seen;
  if (isNews && device.now.disk >= DiskState.Inconsistent) editStamp(peer, { seen: given });
  if (given > 0) stamperOf(device).noteHeard(peerNodeId, given, isNews);
}

/** Part of every commit. A disk gets its first stamp unwritten, or a snapshot of it would be treated as a new disk. */
export function followStamps(device: Device): void {
  const isNew = (peer: PeerDevice): boolean => stampFor(peer).given === 0;
  const witnesses = witnessesOf(device);
  witnesses.forEach(takeStamp);
  const { now, vote, options, resource, backing } = device;
  if (now.disk >= DiskState.Inconsistent) {
    // A disk that was replaced or restored has seen less, and the vote must not claim more.
    if (vote.stamps.some((stamp, node) => stamp > (backing?.superblock.stamps?.[node]?.seen ?? 0)))
      stamperOf(device).storeInVote();
    if (witnesses.some(isNew)) stamperOf(device).noteWritten();
  } else if (!options.intentionalDiskless && !resource.downInProgress && !device.attaching)
    stamperOf(device).storeInVote();
}

/** The disk counts as what this peer has seen last. */
export const catchUpWith = (peer: PeerDevice, given: number): void =>
  editStamp(peer, { given, wasSetBack: false });

/** All data will be replaced, so what this disk has seen of others, and others of it, no longer speaks for either. */
export function forgetStamps(device: Device): void {
  if (device.backing?.superblock.stamps === undefined) return;
  editStamps(device, ({ given }) => (given === 0 ? NO_STAMP : { given, seen: 0, wasSetBack: true }));
}

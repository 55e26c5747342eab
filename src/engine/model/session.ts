/**
 * What is known of a peer's volume for as long as one connection lasts, or one attempt to connect. Each gets a new session
 * (twopc/exchange.ts), so nothing in here is ever reset.
 */
import { type DiskState, ReplicationState, type Role } from '../../contract/states';
import { type BitmapReceiver } from '../../wire/bitmap-transfer';
import { type NodeMask } from '../node-mask';
import { type VotersReport } from './voters-report';
import { type CopyRecord } from '../../metadata/copy-record';
import { Scope } from '../scope';
import { type PositionReport } from './position-report';

/** A Primary has replaced one current UUID by the next, without the `weak` nodes. */
export interface CreatedUuid {
  readonly from: bigint;
  readonly uuid: bigint;
  readonly weak: NodeMask;
}

/** The outcome of the per-volume handshake, applied when the connect commits (engine.md 5.4). */
export interface StagedPeerState {
  repl: ReplicationState;
  pdsk: DiskState;
  resyncSuspPeer: boolean;
  peerRole: Role;
}

/** Where the handshake of a volume stands, until the connect transaction ends (engine.md 5.4). */
export type Handshake = 'awaiting-state' | 'retry' | 'disconnect' | StagedPeerState;

/** A peer's verdict on the disk that we attach (engine.md 2.3 S4). `no-result`: it refuses that disk. */
export type AttachAnswer = 'awaited' | 'no-result' | ReplicationState;

export class Session {
  readonly scope = new Scope();
  // --- the handshake
  /** While a handshake is in progress, our UUIDs must not change. */
  handshake: Handshake | undefined;
  initialStateSent = false;
  haveSizes = false;
  uuidsReceived = false;
  /** Which side missed the end of the last resync between both (engine.md 4.8). */
  missedEnd: 'we' | 'peer' | undefined;
  /** The peer is diskless, and has replaced our current UUID with a newer one: the connect outdates our disk. */
  hasLeftUsBehind = false;
  /** The device has grown on one side: the new storage is resynced once the connect commits. */
  newStorageAtConnect = false;
  /** Whether writes go to an Inconsistent disk: ours to the peer's, and the peer's to ours (`resync-without-replication`). */
  replicationNext = true;
  peerReplicationNext = true;

  /** `DeviceIo.writtenSectors` when the handshake began. */
  writtenBefore: number | undefined;

  /** Packets that are queued behind UUIDs which have to be stored before they are sent. */
  behindUuids: (() => void)[] | undefined;

  /** Our last P_VOTERS. */
  toldVoters: VotersReport | undefined;

  /** Our last P_POSITION, and the peer's. */
  toldPosition: PositionReport | undefined;
  reportedPosition: PositionReport | undefined;

  /** The last P_COPY_RECORD that we have sent, and the peer's. */
  toldCopyRecord: CopyRecord | undefined;
  reportedCopyRecord: CopyRecord | undefined;

  /** P_SCRUB_NOTE packets received. */
  scrubNotes = 0;

  /** The sequence number of the last numbered packet sent (wire-protocol.md 8.3). */
  sequence = 0;

  // --- from the peer's last P_STATE
  lastReplState: number = ReplicationState.Off;
  peerQuorate = false;
  peerAttaching = false;

  // --- the peer as a Primary without UpToDate data of its own
  /** The UUID that the peer exposes; 0 if unknown. */
  primaryWorksOn = 0n;
  /** The last UUIDs that the peer has created while our disk was UpToDate or being resynced. */
  createdUuids: CreatedUuid[] = [];

  readonly peerBitmap = new PeerBitmap();

  // --- comparisons while connected
  attachAnswer: AttachAnswer | undefined;
  /** Our dagtag when the peer last attached a disk. A P_NEG_ACK for an earlier write concerns its previous disk. */
  attachedAt = -1;
  /** The peer's next P_STATE makes us compare UUIDs. */
  considerResync = false;
  /** Both sides have started a full sync, and the peer's states may still be from before that. */
  startUnanswered = false;
  /** Resyncs that were decided on while another one ran. */
  resyncAgain = 0;
  /** The peer has refused to resync our out-of-sync bits, and does not know of that difference. */
  isResyncRefused = false;
}

export const stagedState = ({ handshake }: Session): StagedPeerState | undefined =>
  typeof handshake === 'object' ? handshake : undefined;

/** The combined result for all volumes of a connection. */
export function handshakeOutcome(
  volumes: readonly { readonly session: Session }[],
): 'pending' | 'retry' | 'disconnect' | 'agreed' {
  if (volumes.some(({ session }) => session.handshake === 'retry')) return 'retry';
  if (volumes.some(({ session }) => session.handshake === 'disconnect')) return 'disconnect';
  return volumes.every(({ session }) => stagedState(session) !== undefined) ? 'agreed' : 'pending';
}

/** The peer's bitmap in the exchange before a resync: awaited, arriving in pieces, received. */
class PeerBitmap {
  private receiver: BitmapReceiver | undefined;
  /** While true, a second bitmap is ignored. */
  isReceived = false;

  get isAwaited(): boolean {
    return this.receiver === undefined && !this.isReceived;
  }
  receiverOr(create: () => BitmapReceiver): BitmapReceiver {
    return (this.receiver ??= create());
  }
  /** The last piece has come, or the rest is of no use. */
  endTransfer(): void {
    this.receiver = undefined;
  }
  accept(): void {
    this.isReceived = true;
  }
  /** The resync has begun, or the exchange was aborted. */
  awaitNext(): void {
    this.isReceived = false;
  }
}

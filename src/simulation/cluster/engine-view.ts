import { type ControlReply, type ControlRequest } from '../../contract/requests';
import {
  ConnectionState,
  type DiskState,
  ReplicationState,
  replicationStateName,
  type Role,
} from '../../contract/states';
import { type ExportListener } from '../../engine/application-io';
import { type PeerFault } from '../../engine/model/packet-handler';
import { type EnginePorts } from '../../engine/ports';
import { type Superblock09 } from '../../metadata/superblock-09';
import { type Bases } from '../../metadata/bitmap-basis';
import { type Host } from '../../engine/host';

/** What a node says of its connection to one peer. */
export interface PeerView {
  readonly cstate: ConnectionState;
  readonly repl: ReplicationState;
  readonly pdsk: DiskState;
  readonly peerRole: Role;
  /** `resync-suspended:user`. */
  readonly isPausedByUser: boolean;
  /** Set bits of the peer's slot of the bitmap. */
  readonly outOfSyncBits: number;
  /** The counters of what is under way between both (requests, answers, sectors): the lowest and the highest. */
  readonly leastUnderWay: number;
  readonly mostUnderWay: number;
}
/** StandAlone, Connecting (for all that passes on the way), or the replication state. */
export function linkOf({ cstate, repl }: PeerView): string {
  if (repl !== ReplicationState.Off) return replicationStateName(repl);
  return cstate === ConnectionState.StandAlone ? 'StandAlone' : 'Connecting';
}
/** What a host remembers of what the others' disks have and its own has not, or the other way round. */
export interface DiskClaims {
  readonly superblock: Readonly<Superblock09>;
  readonly bases: Readonly<Bases>;
  /** Size of the device in sectors. */
  readonly size: number;
  /** Is the bit of this block of 4 KiB set in this slot of the bitmap? */
  isSet(slot: number, block: number): boolean;
  /** The slot may lack bits for blocks that have changed since its bitmap UUID. */
  isPartial(slot: number): boolean;
  /** There is a write of which it is not known yet who has it. */
  isUndecided(block: number): boolean;
}
/** What decides whether I/O fails or waits. */
export interface IoPolicy {
  readonly hasQuorum: boolean;
  readonly onNoQuorum: 'io-error' | 'suspend-io';
  readonly onNoData: 'io-error' | 'suspend-io';
}
/** What the simulation uses of an engine: requests go in, committed state is looked at. */
export interface EngineView {
  /** The engine itself; the toy with which the checker is tested has none. */
  readonly host?: Host;
  request(request: ControlRequest, done: (reply: ControlReply) => void): void;
  readonly role: Role;
  readonly disk: DiskState;
  /** A disk is attached, or on its way in or out. */
  readonly hasDisk: boolean;
  /** The current UUID of its disk (`drbdsetup show-gi`), on the medium or on its way there. Undefined: no disk. */
  readonly currentUuid: bigint | undefined;
  /** A UUID that its disk was to store when it failed: the node uses the predecessor. */
  readonly unannouncedUuid: { readonly uuid: bigint; readonly predecessor: bigint } | undefined;
  /** I/O is suspended by `suspend-io`. */
  readonly suspendedByUser: boolean;
  readonly ioPolicy: IoPolicy;
  /** Undefined: no such connection, or no volume. */
  peer(nodeId: number): PeerView | undefined;
  /** No write waits for a barrier ack of a peer. */
  readonly transferLogIsEmpty: boolean;
  /** Undefined while a disk comes or goes, or a bitmap is on its way. */
  readonly claims: DiskClaims | undefined;
}
export type EngineFactory = (
  ports: EnginePorts,
  nodeName: string,
  exportListener: ExportListener,
  /** A peer has broken the protocol. */
  onPeerFault: (fault: PeerFault) => void,
) => EngineView;

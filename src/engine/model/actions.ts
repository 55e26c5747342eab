/**
 * The calls from a lower layer of the engine into a higher one; all others are imports. Each returns at once, and a `done` comes as a
 * later input or task.
 */
import { type ConnectionState } from '../../contract/states';
import { type Path } from '../ports';
import { type ChangeWord } from './change-words';
import { type HelperObject } from './object-log';
import { type Connection, type Device, type PeerDevice, type Resource } from './objects';
import { type StateChange } from './state-change';
import { type ChangeDone, type ClusterChange } from './twopc-state';

export interface Actions {
  readonly drbd84: Drbd84Actions;

  // --- the state pipeline (engine.md 2.2)
  /** Before `next` is copied to `now`. It must not change state. */
  finishChange(change: StateChange): void;
  afterCommit(change: StateChange): void;
  /** Suspends I/O as `suspend-io` does, and goes StandAlone. */
  isolate(resource: Resource): void;
  onException(resource: Resource, error: unknown): void;

  // --- the streams of a connection
  /** Unconnected was committed. */
  startReceiver(connection: Connection): void;
  /** *In commit.* The state ends the present attempt to connect, or the connection. */
  endAttempt(connection: Connection): void;
  /** Drops the streams and connects again. `reason`: ProtocolError, NetworkFailure, ... */
  failConnection(connection: Connection, reason: ConnectionState): void;
  /** Drops the streams, and connects again after a pause. */
  refuseConnection(connection: Connection): void;
  /** StandAlone. */
  giveUpConnection(connection: Connection): void;
  /** The counterpart of `link.pauseData()`. */
  resumeReading(connection: Connection): void;
  handshakeCommitted(connection: Connection): void;

  // --- requests that wait
  /** Retries the device's waiting application requests. */
  requestsMayGoOn(device: Device): void;
  newCurrentUuidSettled(device: Device): void;
  /** The UUID that this node uses, or has stored, may have changed. */
  storeVote(device: Device): void;
  /** The vote is stored, or cannot be. */
  voteProgressed(device: Device): void;
  /** A diskless Primary has sent a new current UUID (engine.md 4.5); `newUuidStored`: the given peer has stored it. */
  newUuidAnnounced(device: Device): void;
  newUuidStored(peerDevice: PeerDevice): void;
  /** Creates the needed current UUID without waiting for the next write. */
  createNeededUuid(device: Device): void;
  /** Restarts the writes that have not completed, or are durable nowhere. */
  restartAllWrites(resource: Resource): void;
}

/** Implemented by drbd84/: asked where `connection.capabilities` say that the peer is DRBD 8.4 (engine.md 18). */
export interface Drbd84Actions {
  /** The protocol version has just been agreed. False: the resource needs a newer one, which is logged. */
  accepts(connection: Connection): boolean;
  /** In place of the connect transaction. */
  beginConnecting(connection: Connection): void;
  sendInitialParameters(peerDevice: PeerDevice): void;
  /** Only what DRBD 8.4 expects is sent. */
  sendUuids(peerDevice: PeerDevice, flags: bigint): void;
  sendState(peerDevice: PeerDevice): void;
  /** In place of a two-phase commit. `commit` makes the change here and returns its code. */
  requestChange(
    connection: Connection,
    change: ClusterChange,
    word: ChangeWord,
    commit: () => number,
    done: ChangeDone,
  ): void;
  /** In place of the new current UUID of a Primary without data of its own. */
  awaitUuidOfPeer(peerDevice: PeerDevice, done: (settled: boolean) => void): void;
  /** Before SyncSource is entered. */
  storeSyncUuid(peerDevice: PeerDevice, stored: () => void): void;
  /** *In commit.* SyncSource is entered. */
  sendSyncUuid(peerDevice: PeerDevice): void;
  /** In place of entering SyncTarget: WFSyncUUID. */
  awaitSyncUuid(peerDevice: PeerDevice): void;
}

/** Implemented by notify/: tells the subscribers what happened to objects outside of state changes (engine.md 1.6). */
export interface Notices {
  resourceCreated(resource: Resource): void;
  resourceDestroyed(resource: Resource): void;
  resourceRenamed(resource: Resource, newName: string): void;
  /** With its peer devices. */
  deviceCreated(device: Device): void;
  deviceDestroyed(device: Device): void;
  /** First open, last close, size. */
  deviceChanged(device: Device): void;
  /** With its peer devices. */
  connectionCreated(connection: Connection): void;
  connectionDestroyed(connection: Connection): void;
  pathChanged(connection: Connection, path: Path, action: 'create' | 'change'): void;
  pathDestroyed(connection: Connection, path: Path): void;
  /** UUIDs were received, resync made progress. */
  peerDeviceChanged(peerDevice: PeerDevice): void;
  /** `status` as returned by wait(2): the exit code times 256. */
  helper(command: string, on: HelperObject, action: 'call' | 'response', status: number): void;
  /** Deferred step 1: all objects whose listed variables changed, in the order of engine.md 1.6. */
  stateChanged(change: StateChange): void;
}

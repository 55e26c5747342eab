/** What the caller of `suspend-io` is told, and what happens if it has gone: nobody would run `resume-io` then. */
import { ErrorCode, isSuccess } from '../contract/codes';
import { type ControlReply, type ControlRequest, type SuspendIo } from '../contract/requests';
import { type ResourceSnapshot } from '../contract/snapshot';
import { ConnectionState, DiskState, diskStateName, ReplicationState, Role } from '../contract/states';

type Respond = (reply: ControlReply) => void;
/** The overlapping `suspend-io` commands of one resource. */
interface Suspension {
  readonly name: string;
  unanswered: number;
  /** Somebody relies on it. */
  isKept: boolean;
}

const RETRY_MS = 100;
const RESUMED = { code: ErrorCode.InvalidRequest, infoTexts: ['resume-io was run meanwhile.'] };

function peerWarnings({ connections, devices }: ResourceSnapshot, minor: number): string[] {
  const volume = devices.find((device) => device.minor === minor)?.volume;
  return connections.flatMap(({ name, peerNodeId, peerDevices }) => {
    const info = peerDevices.find((peer) => peer.volume === volume)?.info;
    if (info === undefined || info.intentionalDiskless === true || info.disk === DiskState.UpToDate)
      return [];
    return `${name || `Node ${peerNodeId}`} is not Connected and UpToDate: its disk may not have the same writes as minor ${minor} here.`;
  });
}

const { StartingSyncT, WFBitMapT, WFSyncUUID, SyncTarget, PausedSyncT } = ReplicationState;
const TARGET_STATES: readonly number[] = [StartingSyncT, WFBitMapT, WFSyncUUID, SyncTarget, PausedSyncT];

/**
 * A Secondary that is cut off from those who may write: a snapshot of its disk would be old, and nothing in it says so.
 * A node that is diskless or being resynced is no such case, nor one that has lost a peer and kept its quorum: LINSTOR
 * suspends those for each snapshot.
 */
function cutOff(
  { name, info, options, devices, connections }: ResourceSnapshot,
  minor: number,
): ControlReply | undefined {
  const device = devices.find((one) => one.minor === minor);
  const lost = connections.filter((one) => one.info.connection !== ConnectionState.Connected);
  if (device?.disk === undefined || info.role === Role.Primary || lost.length === 0) return undefined;
  const peers = connections.flatMap(({ peerDevices }) =>
    peerDevices.filter(({ volume }) => volume === device.volume),
  );
  if (peers.some((peer) => TARGET_STATES.includes(peer.info.replication))) return undefined;
  const isShielded =
    connections.some((one) => one.info.role === Role.Primary) ||
    ((options.quorum ?? 'off') === 'off'
      ? lost.every((one) => one.info.connection !== ConnectionState.StandAlone)
      : device.info.hasQuorum);
  if (isShielded && device.info.disk === DiskState.UpToDate) return undefined;
  const text =
    `This host is not connected to ${lost.map((one) => one.name).join(', ')}, so a snapshot of its disk may lack their writes. ` +
    `'drbdadm why ${name}' shows how to connect it. --flush-to-peers=no suspends I/O without this check.`;
  return { code: ErrorCode.InvalidRequest, infoTexts: [text] };
}

function ownWarnings({ devices }: ResourceSnapshot, minor: number): string[] {
  const device = devices.find((one) => one.minor === minor);
  if (device?.disk === undefined || device.info.disk === DiskState.UpToDate) return [];
  return [
    `The disk of minor ${minor} is ${diskStateName(device.info.disk)}: do not rely on a snapshot of it.`,
  ];
}

export class UserSuspensions {
  private readonly open = new Map<string, Suspension>();

  constructor(
    private readonly stateOf: (minor: number) => ResourceSnapshot | undefined,
    private readonly ask: (request: ControlRequest, respond: Respond) => void,
  ) {}

  suspend(request: SuspendIo, respond: Respond, hasLeft: () => boolean): void {
    const { minor } = request;
    const before = this.stateOf(minor);
    if (before === undefined) return this.ask(request, respond);
    const refusal = request.flushToPeers === false ? undefined : cutOff(before, minor);
    if (refusal !== undefined) return respond(refusal);
    const { name, info } = before;
    const suspension = this.open.get(name) ?? { name, unanswered: 0, isKept: info.suspUser };
    this.open.set(name, suspension);
    suspension.unanswered += 1;
    this.ask(request, (reply) => {
      const state = this.stateOf(minor);
      const isSuspended = state?.info.suspUser === true;
      const isResumed = !isSuspended && this.open.get(name) !== suspension;
      suspension.unanswered -= 1;
      suspension.isKept ||= isSuspended && !hasLeft();
      this.undoIfAbandoned(suspension, minor);
      if (state === undefined || !isSuccess(reply.code)) return respond(reply);
      const warnings =
        request.flushToPeers === false ? [] : [...ownWarnings(state, minor), ...peerWarnings(state, minor)];
      respond(isResumed ? RESUMED : { ...reply, infoTexts: [...reply.infoTexts, ...warnings] });
    });
  }

  resume(minor: number, respond: Respond): void {
    this.open.delete(this.stateOf(minor)?.name ?? '');
    this.ask({ command: 'resume-io', minor }, respond);
  }

  private undoIfAbandoned(suspension: Suspension, minor: number): void {
    if (this.open.get(suspension.name) !== suspension || suspension.unanswered > 0) return;
    const info = this.stateOf(minor)?.info;
    if (suspension.isKept || info?.suspUser !== true) this.open.delete(suspension.name);
    // resume-io would override these too.
    else if (info.suspFencing || info.suspQuorum || info.suspNoData)
      setTimeout(() => this.undoIfAbandoned(suspension, minor), RETRY_MS).unref();
    else this.resume(minor, () => undefined);
  }
}

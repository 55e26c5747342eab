/** What the caller of `suspend-io` is told, and what happens if it has gone: nobody would run `resume-io` then. */
import { ErrorCode, isSuccess } from '../control/contract/codes';
import { type ControlReply, type ControlRequest, type SuspendIo } from '../control/contract/requests';
import { type ResourceSnapshot } from '../control/contract/snapshot';
import { DiskState } from '../control/contract/states';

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
      const warnings = request.flushToPeers === false ? [] : peerWarnings(state, minor);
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

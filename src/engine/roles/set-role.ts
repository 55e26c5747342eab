/** Promotion and demotion as a sequence of attempts (engine.md 8.1). */
import { isSuccess, StateCode } from '../../control/contract/codes';
import { ConnectionState, DiskState, Role } from '../../control/contract/states';
import { NO_VOLUME } from '../../wire/features';
import { isSyncTarget } from '../facts/derived';
import { tooFewCopiesInReach } from '../facts/quorum-view';
import { changeWord } from '../model/change-words';
import { logLine } from '../model/object-log';
import { type Device, type Resource, wantsBitmap } from '../model/objects';
import { type ChangeDone, type ChangePhase, type ClusterOutcome } from '../model/twopc-state';
import { wakeStateWaiters, whenStateOrAfter } from '../model/waiters';
import { hasNode } from '../node-mask';
import { checkPeers } from '../send/keep-alive';
import { afterDemotion } from '../state/force-secondary';
import { raiseDisk } from '../state/raise-disk';
import { afterDeferred } from '../state/transaction';
import { changeClusterWide } from '../twopc/coordinator';
import { createUuidBeforeLeaving } from '../uuid/create-needed-uuid';
import { afterPromotion, tellPeers } from './after-role-change';
import { fenceAll } from './fencing';

export interface RoleOptions {
  readonly force: boolean;
  /** `primary`, `secondary`, `down`, `COMM:PID auto-promote`, ... */
  readonly tag: string;
  /** A promotion that has no data waits for peers that are just connecting. An open has its own way to wait. */
  readonly awaitsPeers?: boolean;
}
/** Ways to overcome a refusal; each is tried once. The first three need `--force`. */
type Remedy = 'trust-own-disk' | 'outdate-peers' | 'ignore-openers' | 'fence' | 'wait-for-primary';
const MAX_ATTEMPTS = 4;

export function setRole(
  resource: Resource,
  role: typeof Role.Primary | typeof Role.Secondary,
  options: RoleOptions,
  done: ChangeDone,
): void {
  if (role === Role.Primary) {
    const promotion = new RoleChange(resource, role, options, done);
    checkPeers(resource, () => promotion.whenSettled());
    return;
  }
  resource.demotions++;
  const demotion = new RoleChange(resource, role, options, (code, infoTexts) => {
    resource.demotions--;
    done(code, infoTexts);
    wakeStateWaiters(resource);
  });
  createUuidBeforeLeaving(resource, () => demotion.attempt());
}

/** A node that was promoted by command stays Primary at the last close. */
export function noteWhyPrimary(resource: Resource, reason: 'command' | 'openers'): void {
  resource.explicitPrimary = reason === 'command';
}

class RoleChange {
  private tries = 0;
  private readonly remedies = new Set<Remedy>();

  constructor(
    private readonly resource: Resource,
    private readonly role: typeof Role.Primary | typeof Role.Secondary,
    private readonly options: RoleOptions,
    private readonly done: ChangeDone,
  ) {}

  /** Waits until nothing is pending that could give or cost us UpToDate data, or until a timeout, then makes the attempt. */
  whenSettled(): void {
    const { resource } = this;
    const isReady = (): boolean =>
      isSettled(resource) && !(this.options.awaitsPeers === true && expectsData(resource));
    const patience = resource.options.autoPromoteTimeout * 100 + largestPingTimeout(resource);
    whenStateOrAfter(resource, patience, isReady, () => this.attempt());
  }

  attempt(): void {
    this.tries++;
    const { remedies } = this;
    changeClusterWide(
      this.resource,
      {
        kind: 'change',
        options: {
          tag: this.options.tag,
          verbose: this.tries >= 3,
          fsIgnOpeners: remedies.has('ignore-openers'),
        },
        volume: NO_VOLUME,
        target: undefined,
        edit: (phase, outcome) => this.edit(phase, outcome),
        whyNoQuorum: ({ reachable }) =>
          this.role === Role.Primary && !this.options.force
            ? tooFewCopiesInReach(this.resource, reachable)
            : undefined,
        word: () =>
          changeWord({
            role: this.role,
            ...(remedies.has('trust-own-disk') && this.role === Role.Primary && { disk: DiskState.UpToDate }),
          }),
      },
      (code, infoTexts) => this.onResult(code, infoTexts),
    );
  }

  private edit(phase: ChangePhase, outcome: ClusterOutcome | undefined): void {
    const { resource, remedies } = this;
    resource.next.role = this.role;
    if (this.role !== Role.Primary) return;
    for (const device of resource.devices) {
      if (remedies.has('trust-own-disk')) forceUpToDate(device);
      for (const peerDevice of device.peerDevices) {
        if (peerDevice.next.pdsk !== DiskState.DUnknown || !wantsBitmap(peerDevice)) continue;
        const seen = phase === 'commit' && outcome && hasNode(outcome.reachable, peerDevice.peerNodeId);
        if (remedies.has('outdate-peers') || seen) peerDevice.next.pdsk = DiskState.Outdated;
      }
    }
  }

  private onResult(code: number, infoTexts: readonly string[]): void {
    if (isSuccess(code)) return this.succeeded(code, infoTexts);
    const remedy = this.remedyFor(code);
    if (remedy === undefined || this.remedies.has(remedy)) return this.done(code, infoTexts);
    this.remedies.add(remedy);
    if (remedy === 'fence') return this.fence();
    if (remedy === 'ignore-openers') logLine(this.resource, 'info', 'forced demotion');
    if (remedy !== 'wait-for-primary') return this.attempt();
    this.tries = 0;
    this.resource.host.ports.scheduler.after(largestPingTimeout(this.resource), {
      onTimer: () => this.attempt(),
    });
  }

  private remedyFor(code: number): Remedy | undefined {
    const promotes = this.role === Role.Primary;
    if (code === StateCode.PrimaryNop && promotes && !this.remedies.has('fence')) return 'fence';
    if (code === StateCode.TwoPrimaries && promotes) return 'wait-for-primary';
    if (!this.options.force || this.tries >= MAX_ATTEMPTS) return undefined;
    if (code === StateCode.NoUpToDateDisk) return 'trust-own-disk';
    if (code === StateCode.DeviceInUse) return 'ignore-openers';
    return code === StateCode.NoQuorum || code === StateCode.PrimaryNop ? 'outdate-peers' : undefined;
  }

  private fence(): void {
    const { resource, options, remedies } = this;
    fenceAll(resource, options.tag, (all) => {
      if (!all && options.force) {
        logLine(resource, 'warning', 'Forced into split brain situation!');
        remedies.add('trust-own-disk');
      }
      this.attempt();
    });
  }

  private succeeded(code: number, infoTexts: readonly string[]): void {
    const { resource, remedies } = this;
    const isForced = remedies.has('trust-own-disk');
    const finish = (): void => afterDeferred(resource, () => this.done(code, infoTexts));
    if (this.role === Role.Primary) {
      if (isForced) logLine(resource, 'warning', 'Forced to consider local data as UpToDate!');
      if (remedies.has('outdate-peers'))
        logLine(resource, 'warning', 'Forced to consider peers as Outdated!');
    }
    if (code === StateCode.NothingToDo) return finish();
    // The change's own deferred actions run first, then the command's follow-up (engine.md 8.1).
    if (this.role === Role.Primary)
      return afterDeferred(resource, () => afterPromotion(resource, isForced, finish));
    afterDemotion(resource);
    afterDeferred(resource, () => tellPeers(resource, false));
    finish();
  }
}

function forceUpToDate(device: Device): void {
  const { disk } = device.next;
  if (disk < DiskState.Inconsistent || disk >= DiskState.UpToDate) return;
  if (device.peerDevices.some((peer) => peer.next.pdsk === DiskState.UpToDate)) return;
  raiseDisk(device, 'operator');
  for (const peer of device.peerDevices)
    if (isSyncTarget(peer.now.repl)) peer.connection.next.cstate = ConnectionState.TearDown;
}

function isSettled(resource: Resource): boolean {
  if (resource.twopc.asksCluster) return false;
  return !resource.devices.some(
    (device) =>
      device.now.disk === DiskState.Consistent ||
      device.peerDevices.some(
        (peer) =>
          peer.connection.now.cstate === ConnectionState.Connected && peer.now.pdsk === DiskState.Consistent,
      ),
  );
}
/** A volume has no UpToDate disk, and a peer that may have one has responded: from there, connecting takes half a second. */
const expectsData = ({ devices, connections }: Resource): boolean =>
  connections.some(({ now, link }) => now.cstate === ConnectionState.Connecting && link.hasReachedPeer) &&
  devices.some(
    ({ now, peerDevices }) =>
      now.disk !== DiskState.UpToDate && peerDevices.every((peer) => peer.now.pdsk !== DiskState.UpToDate),
  );
/** Milliseconds. */
const largestPingTimeout = ({ connections }: Resource): number =>
  Math.max(0, ...connections.map(({ options }) => options.pingTimeout * 100));

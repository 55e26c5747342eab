/** Promotion and demotion as a sequence of attempts (engine.md 8.1). */
import { isSuccess, StateCode } from '../../control/contract/codes';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../control/contract/states';
import { NO_VOLUME } from '../../wire/features';
import { changeWord } from '../model/change-words';
import { logLine } from '../model/object-log';
import { type Device, type Resource, wantsBitmap } from '../model/objects';
import { type ChangeDone, type ChangePhase, type ClusterOutcome } from '../model/twopc-state';
import { wakeStateWaiters, whenStateChanges } from '../model/waiters';
import { hasNode } from '../node-mask';
import { checkPeers } from '../send/keep-alive';
import { afterDemotion } from '../state/force-secondary';
import { raiseDisk } from '../state/raise-disk';
import { afterDeferred } from '../state/transaction';
import { changeClusterWide } from '../twopc/coordinator';
import { afterPromotion, tellPeers } from './after-role-change';
import { fenceAll } from './fencing';
import { createUuidIfNeeded } from './uuid-before-leaving';

export interface RoleOptions {
  readonly force: boolean;
  /** `primary`, `secondary`, `down`, `COMM:PID auto-promote`, ... */
  readonly tag: string;
  /** A promotion that has no data waits for peers that are just connecting. An open has its own way to wait. */
  readonly awaitsPeers?: boolean;
}
/** How a forced promotion bends the rules. */
export interface Forced {
  localUpToDate: boolean;
  outdatePeers: boolean;
  ignoreOpeners: boolean;
}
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
  createUuidIfNeeded(resource, () => demotion.attempt());
}

class RoleChange {
  private tries = 0;
  private waitedForPrimary = false;
  private fenced = false;
  private readonly forced: Forced = { localUpToDate: false, outdatePeers: false, ignoreOpeners: false };

  constructor(
    private readonly resource: Resource,
    private readonly role: typeof Role.Primary | typeof Role.Secondary,
    private readonly options: RoleOptions,
    private readonly done: ChangeDone,
  ) {}

  /** Nothing pending that may still give us, or take from us, UpToDate data; or out of patience. */
  whenSettled(): void {
    const { resource } = this;
    const isReady = (): boolean =>
      isSettled(resource) && !(this.options.awaitsPeers === true && expectsData(resource));
    if (isReady()) return this.attempt();
    let waiting = true;
    const go = (): void => {
      if (!waiting) return;
      waiting = false;
      timer.cancel();
      handle.remove();
      this.attempt();
    };
    const patience = resource.options.autoPromoteTimeout * 100 + largestPingTimeout(resource);
    const timer = resource.host.ports.scheduler.after(patience, { onTimer: go });
    const handle = whenStateChanges(resource, () => {
      if (waiting && isReady()) go();
      return !waiting;
    });
  }

  attempt(): void {
    this.tries++;
    const { forced } = this;
    changeClusterWide(
      this.resource,
      {
        kind: 'change',
        options: {
          tag: this.options.tag,
          verbose: this.tries >= 3,
          fpLocalUpToDate: forced.localUpToDate,
          fpOutdatePeers: forced.outdatePeers,
          fsIgnOpeners: forced.ignoreOpeners,
        },
        volume: NO_VOLUME,
        target: undefined,
        edit: (phase, outcome) => this.edit(phase, outcome),
        word: () =>
          changeWord({
            role: this.role,
            ...(forced.localUpToDate && this.role === Role.Primary && { disk: DiskState.UpToDate }),
          }),
      },
      (code, infoTexts) => this.onResult(code, infoTexts),
    );
  }

  private edit(phase: ChangePhase, outcome: ClusterOutcome | undefined): void {
    const { resource, forced } = this;
    resource.next.role = this.role;
    if (this.role !== Role.Primary) return;
    for (const device of resource.devices) {
      if (forced.localUpToDate) forceUpToDate(device);
      for (const peerDevice of device.peerDevices) {
        if (peerDevice.next.pdsk !== DiskState.DUnknown || !wantsBitmap(peerDevice)) continue;
        const seen = phase === 'commit' && outcome && hasNode(outcome.reachable, peerDevice.peerNodeId);
        if (forced.outdatePeers || seen) peerDevice.next.pdsk = DiskState.Outdated;
      }
    }
  }

  private onResult(code: number, infoTexts: readonly string[]): void {
    if (isSuccess(code)) return this.succeeded(code, infoTexts);
    const { force } = this.options;
    const { forced } = this;
    if (code === StateCode.PrimaryNop && !this.fenced && this.role === Role.Primary) return this.fence();
    const again = this.tries < MAX_ATTEMPTS;
    if (force && again) {
      if (code === StateCode.NoUpToDateDisk && !forced.localUpToDate) {
        forced.localUpToDate = true;
        return this.attempt();
      }
      if (code === StateCode.DeviceInUse && !forced.ignoreOpeners) {
        logLine(this.resource, 'info', 'forced demotion');
        forced.ignoreOpeners = true;
        return this.attempt();
      }
      const outdate = code === StateCode.NoQuorum || code === StateCode.PrimaryNop;
      if (outdate && !forced.outdatePeers) {
        forced.outdatePeers = true;
        return this.attempt();
      }
    }
    if (code === StateCode.TwoPrimaries && !this.waitedForPrimary && this.role === Role.Primary) {
      this.waitedForPrimary = true;
      this.tries = 0;
      const wait = largestPingTimeout(this.resource);
      this.resource.host.ports.scheduler.after(wait, { onTimer: () => this.attempt() });
      return;
    }
    this.done(code, infoTexts);
  }

  private fence(): void {
    const { resource, options, forced } = this;
    this.fenced = true;
    fenceAll(resource, options.tag, (all) => {
      if (!all && options.force) {
        logLine(resource, 'warning', 'Forced into split brain situation!');
        forced.localUpToDate = true;
      }
      this.attempt();
    });
  }

  private succeeded(code: number, infoTexts: readonly string[]): void {
    const { resource, forced } = this;
    if (this.role === Role.Primary) {
      if (forced.localUpToDate) logLine(resource, 'warning', 'Forced to consider local data as UpToDate!');
      if (forced.outdatePeers) logLine(resource, 'warning', 'Forced to consider peers as Outdated!');
      if (code !== StateCode.NothingToDo) {
        // First what the change itself entails, then what the command does (engine.md 8.1).
        afterDeferred(resource, () =>
          afterPromotion(resource, forced.localUpToDate, () => this.finish(code, infoTexts)),
        );
        return;
      }
    } else if (code !== StateCode.NothingToDo) {
      afterDemotion(resource);
      afterDeferred(resource, () => tellPeers(resource, false));
    }
    this.finish(code, infoTexts);
  }
  private finish(code: number, infoTexts: readonly string[]): void {
    afterDeferred(this.resource, () => this.done(code, infoTexts));
  }
}

function forceUpToDate(device: Device): void {
  const { disk } = device.next;
  if (disk < DiskState.Inconsistent || disk >= DiskState.UpToDate) return;
  if (device.peerDevices.some((peer) => peer.next.pdsk === DiskState.UpToDate)) return;
  raiseDisk(device, 'operator');
  for (const peer of device.peerDevices) {
    const target =
      peer.now.repl === ReplicationState.SyncTarget || peer.now.repl === ReplicationState.PausedSyncT;
    if (target) peer.connection.next.cstate = ConnectionState.TearDown;
  }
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
/** A volume has no UpToDate disk, and a peer that may have one has answered: connecting takes half a second from there. */
const expectsData = ({ devices, connections }: Resource): boolean =>
  connections.some(({ now, link }) => now.cstate === ConnectionState.Connecting && link.hasReachedPeer) &&
  devices.some(
    ({ now, peerDevices }) =>
      now.disk !== DiskState.UpToDate && peerDevices.every((peer) => peer.now.pdsk !== DiskState.UpToDate),
  );
/** Milliseconds. */
function largestPingTimeout(resource: Resource): number {
  return resource.connections.reduce(
    (longest, connection) => Math.max(longest, connection.options.pingTimeout * 100),
    0,
  );
}

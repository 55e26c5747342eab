/** Promotion and demotion as a sequence of attempts (engine.md 8.1). */
import { ErrorCode, isSuccess, StateCode } from '../../contract/codes';
import { ConnectionState, DiskState, Role } from '../../contract/states';
import { NO_VOLUME } from '../../wire/features';
import { hasUpToDateDisk, isSyncTarget, weakNodes } from '../facts/derived';
import { whyNoPromotionOnPeers } from '../facts/quorum-view';
import { votesByOurReport } from '../facts/vote';
import { changeWord } from '../model/change-words';
import { keepOwnData } from '../model/connect-options';
import { hasUnstoredUuid, syncMetadata } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type Device, type PeerDevice, type Resource, wantsBitmap } from '../model/objects';
import { committedDevice } from '../model/state-change';
import { type ChangeDone, type ClusterChange, type ClusterOutcome } from '../model/twopc-state';
import { wakeStateWaiters, whenStateOrAfter } from '../model/waiters';
import { hasNode, nodeBit } from '../node-mask';
import { sendState, sendUuids } from '../send/announce';
import { checkPeers } from '../send/keep-alive';
import { afterDemotion } from '../state/force-secondary';
import { withdrawNeededUuid } from '../state/need-new-uuid';
import { raiseDisk } from '../state/raise-disk';
import { reliesOnDifferentData } from '../state/soft-rules';
import { afterDeferred } from '../state/transaction';
import { changeClusterWide } from '../twopc/coordinator';
import { compareAtNextState } from '../twopc/exchange';
import { createUuidBeforeLeaving } from '../uuid/create-needed-uuid';
import { newCurrentUuid } from '../uuid/new-current-uuid';
import { whenAll } from '../when-all';
import { fenceAll, type IsFenced } from './fencing';
import { forceConfiguredVoters } from '../uuid/change-membership';
import { confirmStoredState } from '../state/since-boot';
import { forgetPositions } from '../uuid/disk-record';

export interface RoleOptions {
  readonly force: boolean;
  /** `primary`, `secondary`, `down`, `COMM:PID auto-promote`, ... */
  readonly tag: string;
  /** A promotion that has no data waits for peers that are just connecting. An open has its own way to wait. */
  readonly awaitsPeers?: boolean;
}
/** Ways to overcome a refusal; each is tried once. The first three need `--force`. */
type Remedy = 'trust-own-disk' | 'outdate-peers' | 'ignore-openers' | 'fence' | 'wait-for-primary';
type OwnRole = typeof Role.Primary | typeof Role.Secondary;
const MAX_ATTEMPTS = 4;
const TAKEN_DOWN = 'The resource was taken down meanwhile, and has not become Primary.';
const PEERS_DIFFER =
  'Multiple UpToDate peers have different current UUIDs. Connect them, or wait for the resync.';

export function setRole(resource: Resource, role: OwnRole, options: RoleOptions, done: ChangeDone): void {
  if (role === Role.Primary) {
    const promotion = new RoleChange(resource, role, options, done);
    return checkPeers(resource, () => promotion.whenSettled());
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
  private readonly promotes = this.role === Role.Primary;
  private tries = 0;
  private isFenced: IsFenced | undefined;
  private readonly remedies = new Set<Remedy>();

  constructor(
    private readonly resource: Resource,
    private readonly role: OwnRole,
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
    const { resource, role, options, remedies, promotes } = this;
    if (promotes && resource.downInProgress) return this.done(ErrorCode.ResourceInUse, [TAKEN_DOWN]);
    const trustsOwnDisk = promotes && remedies.has('trust-own-disk');
    const change: ClusterChange = {
      kind: 'change',
      options: {
        tag: options.tag,
        verbose: this.tries >= 3,
        fsIgnOpeners: remedies.has('ignore-openers'),
        trustsOwnDisk,
      },
      volume: NO_VOLUME,
      edit: (_, outcome) => this.edit(outcome),
      outlastsLeases: promotes && !options.force,
      whyNoQuorum: ({ reachable }) =>
        promotes && !options.force ? whyNoPromotionOnPeers(resource, reachable) : undefined,
      word: () => changeWord({ role, ...(trustsOwnDisk && { disk: DiskState.UpToDate }) }),
    };
    // If the disk failed before it had stored the last Primary's UUID, we would wait for data that no disk has.
    const storing = resource.isPrimary || !promotes ? [] : resource.devices.filter(hasUnstoredUuid);
    whenAll(storing, syncMetadata, () =>
      changeClusterWide(resource, change, (code, infoTexts) => this.onResult(code, infoTexts)),
    );
  }

  private edit(outcome: ClusterOutcome | undefined): void {
    const { resource, remedies } = this;
    resource.next.role = this.role;
    if (!this.promotes) return;
    for (const device of resource.devices) {
      if (remedies.has('trust-own-disk')) forceUpToDate(device);
      for (const peer of device.peerDevices)
        if (peer.next.pdsk === DiskState.DUnknown && this.outdates(peer, outcome))
          peer.next.pdsk = DiskState.Outdated;
    }
  }

  private outdates(peer: PeerDevice, outcome: ClusterOutcome | undefined): boolean {
    if (this.isFenced?.(peer.connection) && peer.device.now.haveQuorum) return true;
    // A distant disk outdates itself when a neighbour forwards the commit. That may never arrive, so under quorum it stays a voter.
    const getsCommit = outcome !== undefined && hasNode(outcome.reachable, peer.peerNodeId);
    return (
      wantsBitmap(peer) && (this.remedies.has('outdate-peers') || (getsCommit && !this.resource.usesQuorum))
    );
  }

  private onResult(code: number, infoTexts: readonly string[]): void {
    if (isSuccess(code)) return this.succeeded(code, infoTexts);
    if (
      code === StateCode.NoUpToDateDisk &&
      this.resource.devices.map(committedDevice).some(reliesOnDifferentData)
    )
      return this.done(code, [PEERS_DIFFER]);
    const remedy = this.remedyFor(code);
    if (remedy === undefined || this.remedies.has(remedy)) return this.done(code, infoTexts);
    this.remedies.add(remedy);
    if (remedy === 'fence') return this.fence();
    if (remedy === 'outdate-peers') {
      confirmStoredState(this.resource);
      this.resource.devices.forEach(forceConfiguredVoters);
    }
    if (remedy === 'ignore-openers') logLine(this.resource, 'info', 'forced demotion');
    if (remedy !== 'wait-for-primary') return this.attempt();
    this.tries = 0;
    this.resource.after(largestPingTimeout(this.resource), () => this.attempt());
  }

  private remedyFor(code: number): Remedy | undefined {
    if (code === StateCode.PrimaryNop && this.promotes && !this.remedies.has('fence')) return 'fence';
    if (code === StateCode.TwoPrimaries && this.promotes) return 'wait-for-primary';
    if (!this.options.force || this.tries >= MAX_ATTEMPTS) return undefined;
    if (code === StateCode.NoUpToDateDisk) return 'trust-own-disk';
    if (code === StateCode.DeviceInUse) return 'ignore-openers';
    return code === StateCode.NoQuorum || code === StateCode.PrimaryNop ? 'outdate-peers' : undefined;
  }

  private fence(): void {
    const { resource, options, remedies } = this;
    this.isFenced = fenceAll(resource, options.tag, (all) => {
      if (!all && options.force) {
        logLine(resource, 'warning', 'Forced into split brain situation!');
        remedies.add('trust-own-disk');
      }
      this.attempt();
    });
  }

  private succeeded(code: number, infoTexts: readonly string[]): void {
    const { resource, remedies, promotes } = this;
    const isForced = remedies.has('trust-own-disk');
    const finish = (): void => afterDeferred(resource, () => this.done(code, infoTexts));
    if (promotes) {
      if (isForced) logLine(resource, 'warning', 'Forced to consider local data as UpToDate!');
      if (remedies.has('outdate-peers'))
        logLine(resource, 'warning', 'Forced to consider peers as Outdated!');
    }
    if (code === StateCode.NothingToDo) return finish();
    // The change's own deferred actions run first, then the command's follow-up (engine.md 8.1).
    if (promotes) return afterDeferred(resource, () => afterPromotion(resource, isForced, finish));
    afterDemotion(resource);
    afterDeferred(resource, () => tellPeers(resource, false));
    finish();
  }
}

function forceUpToDate(device: Device): void {
  const { disk } = device.next;
  if (disk < DiskState.Inconsistent || disk >= DiskState.UpToDate) return;
  if (device.peerDevices.some((peer) => peer.next.pdsk === DiskState.UpToDate)) return;
  if (disk === DiskState.Inconsistent) forgetPositions(device);
  raiseDisk(device, 'operator');
  for (const peer of device.peerDevices)
    if (isSyncTarget(peer.now.repl)) peer.connection.next.cstate = ConnectionState.TearDown;
}

const isSettled = ({ twopc, devices }: Resource): boolean =>
  !twopc.asksCluster && !devices.some(hasConsistentDisk);

const hasConsistentDisk = ({ now, peerDevices }: Device): boolean =>
  now.disk === DiskState.Consistent || peerDevices.some((peer) => peer.now.pdsk === DiskState.Consistent);
/** A volume has no UpToDate disk, and a peer that may have one has responded: from there, connecting takes half a second. */
const expectsData = ({ devices, connections }: Resource): boolean =>
  connections.some(({ now, link }) => now.cstate === ConnectionState.Connecting && link.hasReachedPeer) &&
  !devices.every(hasUpToDateDisk);
/** Milliseconds. */
const largestPingTimeout = ({ connections }: Resource): number =>
  Math.max(0, ...connections.map(({ options }) => options.pingTimeout * 100));

/**
 * `done` when PRIMARY_IND (and with force the new current UUID) is on stable storage and the peers were told: a crash
 * after the first write must find the activity log in force.
 */
export function afterPromotion(resource: Resource, forced: boolean, done: () => void): void {
  resource.connections.forEach(keepOwnData);
  const attached = (): Device[] => resource.devices.filter(({ backing }) => backing !== undefined);
  whenAll(forced ? attached() : [], createForcedUuid, () => {
    tellPeers(resource, forced);
    whenAll(attached(), syncMetadata, done);
  });
}

function createForcedUuid(device: Device, done: () => void): void {
  newCurrentUuid(device, true, () => {
    withdrawNeededUuid(device);
    device.resource.host.actions.newCurrentUuidSettled(device);
    done();
  });
}

/** Each connected peer gets our state of each volume; before that the UUIDs, if it needs them. */
function tellPeers(resource: Resource, forced: boolean): void {
  for (const connection of resource.connections) {
    if (connection.now.cstate !== ConnectionState.Connected) continue;
    for (const peerDevice of connection.peerDevices) {
      if (forced) {
        sendUuids(peerDevice, 0n);
        compareAtNextState(peerDevice);
      } else if (votesByOurReport(peerDevice)) {
        // As a weak node it cannot take the UUID for its disk.
        const weak = weakNodes(committedDevice(peerDevice.device), 'new') | nodeBit(peerDevice.peerNodeId);
        sendUuids(peerDevice, 0n, weak);
      }
      sendState(peerDevice);
    }
  }
}

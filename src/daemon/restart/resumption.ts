/** One resource on its way back after a restart: its inherited devices wait until it is as it was, or cannot be. */
import { isSuccess } from '../../control/contract/codes';
import { type ResourceSnapshot } from '../../control/contract/snapshot';
import { DiskState, Role } from '../../control/contract/states';
import { recallOutdatedPeers } from '../../engine/connection/fencing';
import { QUORUM_OFF } from '../../engine/options';
import { type Parts } from './parts';
import { isInUse, type ResourceRecord } from './resource-record';
import { SameData } from './same-data';

/** Milliseconds that I/O waits for peers which are not needed to go on: with them it is replicated, and needs no resync. */
const PEER_WAIT = 3_000;
/** Milliseconds between two looks when no event comes. */
const LOOK = 100;

export class Resumption {
  readonly name: string;
  private readonly data: SameData;
  private readonly wasPrimary: boolean;
  private promoted = false;
  private existed = false;
  private isOver = false;
  private wake = (): void => undefined;

  constructor(
    private readonly parts: Parts,
    readonly record: ResourceRecord,
  ) {
    this.name = record.snapshot.name;
    this.data = new SameData(record.snapshot);
    this.wasPrimary = record.snapshot.info.role === Role.Primary;
  }

  /** To be called for every event of the resource. */
  look(): ResourceSnapshot | undefined {
    const { host } = this.parts;
    const [now] = host.snapshots(this.name);
    const [facts] = host.facts(this.name);
    if (now !== undefined && facts !== undefined) this.data.look(now, facts);
    else if (this.existed) this.data.doubt ??= 'it was taken down';
    this.existed ||= now !== undefined;
    this.claimAllWrites(this.wasPrimary && !this.isOver && this.data.doubt === undefined);
    this.wake();
    return now;
  }

  /** A cluster manager or an administrator wants it Secondary: it is not promoted behind their back. */
  cancel(): void {
    this.data.doubt ??= 'it was demoted by command';
    this.wake();
  }

  /** Else a peer that has stayed up would be the source of the resync, as after a power cut. */
  private claimAllWrites(claims: boolean): void {
    for (const device of this.parts.host.resources.get(this.name)?.devices ?? [])
      device.keptAllWrites = claims;
  }

  /** The previous daemon has outdated the peers. A fence-peer handler might power them off for nothing. */
  async promoteAfterReload(): Promise<void> {
    const { host, queue } = this.parts;
    const resource = host.resources.get(this.name);
    if (this.wasPrimary && resource !== undefined) queue.input(() => recallOutdatedPeers(resource, 'reload'));
    await this.promote();
  }
  /** Does nothing unless it was Primary and can be again on the same data. */
  private async promote(): Promise<void> {
    const now = this.look();
    if (!this.wasPrimary || now?.info.role !== Role.Secondary) return;
    const isFit = now.devices.every(({ info }) => info.disk === DiskState.UpToDate && info.hasQuorum);
    if (!isFit || !this.data.isAttached || this.data.doubt !== undefined) return;
    const reply = await this.parts.ask({ command: 'primary', resource: this.name, force: false });
    this.promoted = reply !== undefined && isSuccess(reply.code);
  }

  /** Resolves when its devices are served again, or with the reason for which their users get errors. */
  async finish(deadline: number): Promise<string | undefined> {
    const { exports, host, queue, ask } = this.parts;
    const { snapshot, explicitPrimary } = this.record;
    const failure = isInUse(snapshot)
      ? await this.untilAsBefore(deadline)
      : await this.untilConnected(deadline);
    this.isOver = true;
    this.claimAllWrites(false);
    for (const { minor } of snapshot.devices) {
      if (failure === undefined) exports.resume(minor);
      else exports.abandon(minor);
    }
    if (failure !== undefined && this.promoted)
      await ask({ command: 'secondary', resource: this.name, force: false });
    const resource = host.resources.get(this.name);
    if (failure !== undefined || !this.promoted || explicitPrimary || resource === undefined) return failure;
    // Promoted for its openers, it is demoted at their last close.
    if (resource.devices.some(({ openCount, writable }) => openCount > 0 && writable))
      queue.input(() => (resource.explicitPrimary = false));
    else await ask({ command: 'secondary', resource: this.name, force: false });
    return undefined;
  }

  /** Until its peers are back, an open here could promote it beside a Primary. */
  private async untilConnected(deadline: number): Promise<undefined> {
    const end = Math.min(deadline, performance.now() + PEER_WAIT);
    for (let now = this.look(); performance.now() < end; now = this.look()) {
      if (now !== undefined && this.data.missingPeers(now).length === 0) break;
      await this.nextEvent();
    }
    return undefined;
  }
  private async untilAsBefore(deadline: number): Promise<string | undefined> {
    const { data } = this;
    const peersUntil = Math.min(deadline, performance.now() + PEER_WAIT);
    for (;;) {
      const now = this.look();
      if (data.doubt !== undefined) return data.doubt;
      const missing = now === undefined ? [] : data.missingPeers(now);
      const isPrimary = now?.info.role === Role.Primary;
      // Who has promoted it by hand has decided that the peers are not needed.
      const isSafe =
        now !== undefined && data.isAttached && (missing.length === 0 || isPrimary || this.hasMajority());
      const waitsForPeers = missing.length > 0 && performance.now() < peersUntil;
      if (isSafe && !waitsForPeers && (isPrimary || !this.wasPrimary)) return undefined;
      if (performance.now() >= deadline) return lateness(data.isAttached, missing);
      // One that was away may have come up meanwhile, too: it gets a moment to say so.
      const hasHeardAll =
        isSafe && (performance.now() >= peersUntil || data.missingPeers(now, 'wanted').length === 0);
      const promotes = hasHeardAll && !isPrimary;
      if (promotes) await this.promote();
      await this.nextEvent(promotes && this.promoted ? 0 : LOOK);
    }
  }
  /** No peer can have been promoted unknown to all of a majority. */
  private hasMajority(): boolean {
    const resource = this.parts.host.resources.get(this.name);
    if (resource === undefined || resource.options.quorum === QUORUM_OFF) return false;
    const reached = resource.connections.filter(({ peerDevices }) =>
      peerDevices.every(({ now }) => now.pdsk !== DiskState.DUnknown),
    );
    const isMost = 2 * (reached.length + 1) > resource.connections.length + 1;
    return isMost && resource.devices.every(({ now }) => now.haveQuorum);
  }
  private nextEvent(atMost = LOOK): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, atMost);
      this.wake = () => {
        clearTimeout(timer);
        setImmediate(resolve);
      };
    });
  }
}

function lateness(isAttached: boolean, missing: readonly string[]): string {
  if (!isAttached) return 'its disks were not attached in time';
  if (missing.length === 0) return 'it could not be promoted in time';
  return `${missing.join(' and ')} did not connect in time, and may have been promoted`;
}

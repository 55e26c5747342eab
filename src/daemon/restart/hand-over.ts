/** The old worker's steps of a reload: stop taking requests, leave the peers so that none can take over, take all down. */
import { setTimeout as pause } from 'node:timers/promises';
import { type ResourceSnapshot } from '../../contract/snapshot';
import { hasPrimaryPeer } from '../../engine/facts/derived';
import { type Resource } from '../../engine/model/objects';
import {
  drain,
  keepRole,
  leavePeers,
  recordAfterLeaving,
  rejoinPeers,
  takeDown,
  whyNotNow,
} from '../../engine/restart/leave-cluster';
import { whyNotResumable } from '../../engine/restart/resource-record';
import { whyNoReconnect } from '../network/why-no-reconnect';
import { FewAtATime } from './few-at-a-time';
import { inEngine, type Parts } from './parts';
import { type FormerHost, type HostRecord, hostRecordOf, type Records } from './records';
import { Milestones, stackedOn } from './restore';

/** Milliseconds: for commands to end, for NBD clients to choose an export, for I/O to complete. */
const [COMMAND_PATIENCE, NEGOTIATION_PATIENCE, IO_PATIENCE] = [10_000, 1_000, 5_000];
/** Milliseconds that commands wait for a refused reload to connect again. */
const REJOIN_PATIENCE = 1_000;
/** Resources that leave at once. Each pings its peers, and with hundreds at work the answers would come after `ping-timeout`. */
const TOGETHER = 16;

export interface Refusal {
  readonly reason: string;
  /** Another host may be reloading, or a resync may be about to end. */
  readonly isWorthWaiting: boolean;
}

const cannot = (name: string, reason: string): string => `${name} cannot be handed over: ${reason}`;
const firstOf = (reasons: readonly (string | undefined)[]): string | undefined =>
  reasons.find((reason) => reason !== undefined);

/** Why there can be no reload now; undefined if there can. */
export function reloadObstacle({ host, votes }: Parts): Refusal | undefined {
  // The next program would start only when the thread that waits there has returned.
  if (votes.hangs !== undefined) return { reason: votes.hangs, isWorthWaiting: true };
  const snapshots = host.snapshots();
  const find = (whyNot: (snapshot: ResourceSnapshot) => string | undefined): string | undefined =>
    firstOf(snapshots.map((snapshot) => whyNot(snapshot)?.replace(/^/, () => cannot(snapshot.name, ''))));
  const lasting = find(whyNotResumable) ?? find(({ name }) => whyNoReconnect(host, name));
  const reason = lasting ?? find(whyNotNow);
  return reason === undefined ? undefined : { reason, isWorthWaiting: lasting === undefined };
}

/** Resolves with what `busy` still says when the time is up. */
async function stillBusy(busy: () => string | undefined, patience: number): Promise<string | undefined> {
  const deadline = performance.now() + patience;
  while (busy() !== undefined && performance.now() < deadline) await pause(2);
  return busy();
}

/** One attempt. */
export class HandOver {
  /** Of the resources that have begun to leave their peers, from before that. */
  private readonly left = new Map<Resource, HostRecord>();
  private readonly leaving = new FewAtATime(TOGETHER);

  constructor(
    private readonly parts: Parts,
    private readonly records: Records | undefined,
  ) {}

  private get resources(): Resource[] {
    return [...this.parts.host.resources.values()];
  }
  private async forEach(
    resources: readonly Resource[],
    operation: (resource: Resource, done: (refusal: string | undefined) => void) => void,
    turns = this.leaving,
  ): Promise<string | undefined> {
    const one = async (resource: Resource): Promise<string | undefined> => {
      const refusal = await turns.run(() =>
        inEngine<string | undefined>(this.parts, (done) => operation(resource, done)),
      );
      return refusal && cannot(resource.name, refusal);
    };
    return firstOf(await Promise.all(resources.map(one)));
  }

  /** Afterwards no command and no I/O is under way. If it is refused, `undo` makes all as it was. */
  async prepare(): Promise<Refusal | undefined> {
    const { parts } = this;
    const { control } = parts;
    const obstacle = reloadObstacle(parts);
    if (obstacle !== undefined) return obstacle;
    control.stopAccepting();
    const running = (): string | undefined => (control.isAtRest ? undefined : 'a command is still running');
    const command = await stillBusy(running, COMMAND_PATIENCE);
    if (command !== undefined) return { reason: command, isWorthWaiting: false };
    control.hold();
    const drainAll = (resources: readonly Resource[]): Promise<string | undefined> =>
      this.forEach(
        resources,
        (resource, done) => drain(resource, IO_PATIENCE, done),
        new FewAtATime(Infinity),
      );
    const slow = await drainAll(this.resources.filter(hasPrimaryPeer));
    if (slow !== undefined) return { reason: slow, isWorthWaiting: false };
    const needed = await this.leavePrimaries();
    if (needed !== undefined) return { reason: needed, isWorthWaiting: true };
    const busy = (await this.holdIo()) ?? (await drainAll(this.resources));
    return busy === undefined ? reloadObstacle(parts) : { reason: busy, isWorthWaiting: false };
  }
  /** No I/O has to pause for that. One goes first: two hosts that reload at once would each get half of them. */
  private async leavePrimaries(): Promise<string | undefined> {
    const all = this.resources.filter(hasPrimaryPeer).sort((one, two) => (one.name < two.name ? -1 : 1));
    const leave = (resources: readonly Resource[]): Promise<string | undefined> =>
      this.forEach(resources, (resource, done) => {
        this.left.set(resource, hostRecordOf(this.parts, resource));
        this.records?.pin(resource.name);
        leavePeers(resource, done);
      });
    return (await leave(all.slice(0, 1))) ?? leave(all.slice(1));
  }
  private async holdIo(): Promise<string | undefined> {
    const { exports } = this.parts;
    exports.stopAccepting();
    await stillBusy(() => (exports.isNegotiating ? 'negotiating' : undefined), NEGOTIATION_PATIENCE);
    await exports.hold();
    return stillBusy(() => exports.whatIsBusy(), IO_PATIENCE);
  }
  async undo(): Promise<void> {
    const { exports, control } = this.parts;
    const rejoined = [...this.left].map(async ([resource, { snapshot }]) => {
      await inEngine(this.parts, (done) => rejoinPeers(this.parts.host, resource, snapshot, done));
      this.records?.unpin(snapshot.name);
    });
    exports.release();
    await Promise.race([Promise.all(rejoined), pause(REJOIN_PATIENCE, undefined, { ref: false })]);
    control.release();
  }

  /** After `prepare`. Whether or not a step is refused, what it returns sets everything up again. */
  async takeAllDown(): Promise<{ readonly former: FormerHost; readonly refusal: string | undefined }> {
    const { parts, resources } = this;
    for (const { name } of resources) this.records?.pin(name);
    const before = resources.map((resource) => this.left.get(resource) ?? hostRecordOf(parts, resource));
    const records = [...before];
    resources.forEach(keepRole);
    const kept = { exports: parts.exports.giveUp(), disks: parts.disks.describe(), bitmaps: new Map() };
    const ended = new Milestones<string | undefined>();
    const end = async (resource: Resource, index: number): Promise<string | undefined> => {
      const above = firstOf(await ended.reached(stackedOn(resource.name, before)));
      const record = before[index];
      const refusal = above ?? (await this.forEach(this.left.has(resource) ? [] : [resource], leavePeers));
      if (record === undefined) return refusal;
      if (above === undefined) records[index] = recordAfterLeaving(resource, record);
      if (refusal !== undefined) return refusal;
      return this.forEach([resource], (_, done) =>
        takeDown(parts.host, resource, record, (last, refused) => {
          records[index] = { ...record, ...last };
          done(refused);
        }),
      );
    };
    resources.forEach(
      (resource, index) => void end(resource, index).then((refusal) => ended.reach(resource.name, refusal)),
    );
    const refusal = firstOf(await ended.reached(resources.map(({ name }) => name)));
    for (const { name } of resources) this.records?.unpin(name);
    return { former: { ...kept, records }, refusal };
  }
}

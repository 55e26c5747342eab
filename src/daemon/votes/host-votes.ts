/** The engine's port for stored votes, and what becomes of them when a resource is renamed, taken down or made anew. */
import fs from 'node:fs/promises';
import { type ControlEvent } from '../../contract/events';
import { NO_MEMBERSHIP } from '../../contract/membership';
import { type ResourceFacts } from '../../contract/refusals';
import { type ControlReply, type ControlRequest } from '../../contract/requests';
import { type DeviceSnapshot } from '../../contract/snapshot';
import { isVoteFor, type Vote } from '../../host-files/votes/vote-files';
import { type Host } from '../../engine/host';
import {
  type ConfirmedPosition,
  type EncryptedPeers,
  type Log,
  type StoredVotes,
  type Vote as EngineVote,
} from '../../engine/ports';
import { type InputQueue } from '../network/input-queue';
import { EncryptedPeerFiles } from './encrypted-peers';
import { voteFolder } from './vote-folder';
import { VoteStore } from './vote-store';
import { LOST_VOTE } from '../../engine/model/stored-vote';
import { PositionFiles } from './position-files';

type Respond = (reply: ControlReply) => void;

/**
 * LINSTOR removes a resource by `down` alone, which is also how a node is stopped. So a released vote is kept for this many
 * milliseconds. Losing one costs no data: the node then has either a disk that knows as much, or no say.
 */
const KEPT_FOR = 24 * 3_600_000;
/** Milliseconds. A daemon that has just started leaves time for its resources to come up. */
const SWEEP_EVERY = 3_600_000;

/** With its lowest bit set, a vote also corrects the disk's meta-data, and so is more than the disk knows. */
const hasNoOlderDisk = (vote: Vote, { disk, info, statistics }: DeviceSnapshot): boolean =>
  disk === undefined
    ? info.intentionalDiskless === true
    : statistics !== undefined &&
      (vote.uuid & 1n) === 0n &&
      isVoteFor(vote, BigInt(`0x${statistics.currentUuid}`));

const exists = (file: string): Promise<boolean> =>
  fs.access(file).then(
    () => true,
    () => false,
  );

export class HostVotes implements StoredVotes {
  private readonly votes: VoteStore;
  private readonly peers: EncryptedPeerFiles;
  private readonly positions: PositionFiles;
  readonly encryptedPeers: EncryptedPeers = {
    recall: (resource, nodeId, done) =>
      void this.peers.has(resource, nodeId).then((has) => this.queue.input(() => done(has))),
    remember: (resource, nodeId) => void this.peers.add(resource, nodeId),
  };
  private renaming: Promise<unknown> | undefined;

  constructor(
    folder: string,
    private readonly host: () => Pick<Host, 'resources' | 'snapshots'>,
    private readonly queue: Pick<InputQueue, 'input'>,
    log: Log,
    /** Whether any worker of the host has that resource. */
    private readonly isUp: (resource: string) => boolean = () => false,
  ) {
    this.peers = new EncryptedPeerFiles(folder, (text) => log.write('warning', text));
    this.positions = new PositionFiles(voteFolder(folder));
    this.votes = new VoteStore(voteFolder(folder), (problem) =>
      log.write('warning', `The votes for quorum: ${problem}`),
    );
  }

  get hangs(): string | undefined {
    return this.votes.hangs;
  }
  load(): Promise<void> {
    setInterval(() => void this.sweep(Date.now()), SWEEP_EVERY).unref();
    return this.votes.load().then(() => this.votes.briefly(this.positions.load()));
  }
  recall(resource: string, volume: number): EngineVote {
    const { uuid = 0n, membership = NO_MEMBERSHIP } = this.votes.get(resource, volume) ?? {};
    return { uuid: this.votes.isUnreadable(resource, volume) ? LOST_VOTE : uuid, membership };
  }
  store(resource: string, volume: number, vote: EngineVote, done: (isStored: boolean) => void): void {
    const minor = this.host().resources.get(resource)?.volume(volume)?.minor ?? -1;
    const isEmpty = vote.uuid === 0n && vote.membership.origin === 0n;
    void this.votes
      .change(resource, volume, () => (isEmpty ? undefined : { resource, volume, minor, ...vote }))
      .then((isStored) => this.queue.input(() => done(isStored)));
  }

  recallPosition(resource: string, volume: number): ConfirmedPosition | undefined {
    return this.positions.get(resource, volume);
  }
  storePosition(resource: string, volume: number, position: ConfirmedPosition): void {
    this.positions.set(resource, volume, position);
  }

  withProblems(resources: readonly ResourceFacts[]): ResourceFacts[] {
    return resources.map((facts) => {
      const voteProblem = facts.volumes
        .map(({ volume }) => this.votes.problemOf(facts.name, volume))
        .find(Boolean);
      return voteProblem === undefined ? facts : { ...facts, voteProblem };
    });
  }

  /** `ask` hands the request to the engine. The answer waits for the files, so the next command finds them as they stay. */
  attend(request: ControlRequest, respond: Respond, ask: (answer: Respond) => void): void {
    const after = (work: Promise<unknown> | undefined, go: () => void): void =>
      work === undefined ? go() : void this.votes.briefly(work).then(go);
    const released = this.release(request);
    after(this.reread(request), () =>
      ask((reply) =>
        after(request.command === 'rename-resource' ? this.renaming : released, () => respond(reply)),
      ),
    );
  }
  private reread(request: ControlRequest): Promise<unknown> | undefined {
    if (request.command !== 'new-resource' && request.command !== 'new-minor') return undefined;
    const resource = this.host().resources.get(request.resource);
    if (request.command === 'new-resource') return resource ? undefined : this.votes.reread(request.resource);
    const isNew = resource !== undefined && resource.volume(request.volume) === undefined;
    if (!isNew || this.hangs !== undefined) return undefined;
    const { resource: name, volume } = request;
    const vote = this.votes.get(name, volume) ? undefined : this.votes.reread(name, volume);
    return Promise.all([vote, this.positions.reread(name, volume)]);
  }
  private release(request: ControlRequest): Promise<unknown> | undefined {
    const { command } = request;
    // Also for a resource that is down, whose meta-data drbdmeta changes next.
    if (
      request.command === 'forget-peer' &&
      !this.host().resources.get(request.resource)?.connectionTo(request.peerNodeId)
    )
      return this.peers.remove(request.resource, request.peerNodeId);
    if (command !== 'down' && command !== 'detach' && command !== 'del-minor') return undefined;
    const minor = request.command === 'down' ? undefined : request.minor;
    const stores = this.host()
      .snapshots(request.command === 'down' ? request.resource : { minor: request.minor })
      .flatMap(({ name, devices }) =>
        devices.flatMap((device) => {
          if (this.votes.get(name, device.volume) === undefined || (minor ?? device.minor) !== device.minor)
            return [];
          const release = { releasedAt: Date.now(), disk: device.disk?.backingDevice };
          return this.votes.change(name, device.volume, (vote) =>
            vote && hasNoOlderDisk(vote, device) ? { ...vote, ...release } : vote,
          );
        }),
      );
    return stores.length === 0 ? undefined : Promise.all([...stores, this.positions.written]);
  }
  /** Removes the released votes of volumes that have not come back. A disk that still exists needs its membership when it does. */
  async sweep(now: number): Promise<void> {
    const isGone = ({ resource, volume, releasedAt = Infinity }: Vote): boolean =>
      now - releasedAt >= KEPT_FOR && this.host().resources.get(resource)?.volume(volume) === undefined;
    for (const { resource, volume, disk } of this.votes.all.filter(isGone)) {
      if (disk !== undefined && (await exists(disk))) continue;
      if (!this.host().resources.has(resource) && this.isUp(resource)) continue;
      await this.votes.reread(resource, volume);
      await this.votes.change(resource, volume, (vote) => (vote && isGone(vote) ? undefined : vote));
      if (this.votes.get(resource, volume) === undefined) this.positions.set(resource, volume, undefined);
    }
    await this.positions.written;
  }

  readonly onEvent = (event: ControlEvent): void => {
    if (event.kind === 'resource' && event.action === 'rename')
      this.renaming = this.rename(event.resource, event.newName);
  };
  /** What a former resource has left under the new name goes. The old files go last, so a crash loses no vote. */
  private async rename(from: string, to: string): Promise<void> {
    const volumes = new Set(
      this.votes.all
        .filter(({ resource }) => resource === from || resource === to)
        .map(({ volume }) => volume),
    );
    const move = async (volume: number): Promise<void> => {
      const vote = this.votes.get(from, volume);
      this.positions.set(to, volume, this.positions.get(from, volume));
      this.positions.set(from, volume, undefined);
      if (await this.votes.change(to, volume, () => vote && { ...vote, resource: to }))
        await this.votes.change(from, volume, (stored) => (stored === vote ? undefined : stored));
    };
    const { connections = [] } = this.host().resources.get(to) ?? this.host().resources.get(from) ?? {};
    const peers = connections.map(({ peerNodeId }) => this.peers.rename(from, to, peerNodeId));
    await Promise.all([...[...volumes].map(move), ...peers, this.positions.written]);
  }
}

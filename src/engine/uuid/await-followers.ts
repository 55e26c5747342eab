/**
 * The peers that follow a Primary into its next generation say so when they have stored it (engine.md 4.6). Until then no write of it is
 * answered: a peer that loses its power before that would share the former generation with whoever was left behind, and the write with
 * nobody.
 */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { nodeBit } from '../node-mask';
import { type Device, type PeerDevice } from '../objects';
import { whenStateChanges } from '../state/waiters';
import { setBitmapUuid } from './generation';
import { sameUuid } from './lineage';

/** For a peer that follows and never says so. */
const PATIENCE_MILLISECONDS = 2000;

const isFollower = ({ now }: PeerDevice): boolean =>
  now.repl === ReplicationState.Established && now.pdsk === DiskState.UpToDate;
const isAt = ({ uuids }: PeerDevice, uuid: bigint): boolean =>
  uuids === undefined || sameUuid(uuids.currentUuid, uuid);

/** Who has left without a word is at the former one, or at this one: then another one has to follow. */
function rememberFormer({ device, peerNodeId }: PeerDevice, former: bigint): void {
  device.mayBeOnCurrent |= nodeBit(peerNodeId);
  if (device.backing?.superblock.peers[peerNodeId]?.bitmapUuid === 0n)
    setBitmapUuid(device, peerNodeId, former);
}

/**
 * Calls `done` when all have it, possibly at once; `former` is the generation before. A Primary without a disk has its own way
 * (data/writes/confirm-generation.ts).
 */
export function whenFollowed(device: Device, former: bigint, done: () => void): void {
  const { resource } = device;
  const current = device.backing?.superblock.currentUuid;
  if (current === undefined || sameUuid(current, former)) return done();
  let awaited = device.peerDevices.filter((peer) => isFollower(peer) && !isAt(peer, current));
  const isSettled = (): boolean => {
    const silent = awaited.filter((peer) => !isAt(peer, current));
    awaited = silent.filter(isFollower);
    for (const peer of silent) if (!awaited.includes(peer)) rememberFormer(peer, former);
    return awaited.length === 0;
  };
  if (isSettled()) return done();
  const waiter = whenStateChanges(resource, () => {
    if (!isSettled()) return false;
    timer.cancel();
    done();
    return true;
  });
  const timer = resource.host.ports.scheduler.after(PATIENCE_MILLISECONDS, {
    onTimer: () => {
      waiter.remove();
      done();
    },
  });
}

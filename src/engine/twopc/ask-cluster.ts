/** The empty two-phase commit, which finds out which nodes are reachable and whether a Primary writes without us (engine.md 6.4). */
import { isSuccess } from '../../contract/codes';
import { ConnectionState, DiskState } from '../../contract/states';
import { NO_VOLUME } from '../../wire/features';
import { isStale } from '../facts/data-trust';
import { hasPrimaryPeer } from '../facts/derived';
import { EMPTY_CHANGE } from '../model/change-words';
import { type Connection, type Resource } from '../model/objects';
import { arePrimariesIncapable, type ClusterChange } from '../model/twopc-state';
import { wakeStateWaiters } from '../model/waiters';
import { hasNode } from '../node-mask';
import { noteFarPrimaries } from '../state/note-far-primaries';
import { changeState, refreshDerivedState, setState } from '../state/transaction';
import { changeClusterWide } from './coordinator';
import { becomeUpToDate } from './remote-edit';

export function askCluster(
  resource: Resource,
  kind: 'lost-peer' | 'voters' | 'primary-resume',
  onEnd?: (isAgreed: boolean) => void,
): void {
  const change: ClusterChange = {
    kind: kind === 'primary-resume' ? kind : 'empty',
    options: { tag: kind, forceRecalc: resource.usesQuorum },
    volume: NO_VOLUME,
    edit: (phase, outcome) => {
      if (phase !== 'prepare') becomeUpToDate(resource);
      if (outcome) noteFarPrimaries(resource, outcome.primaryNodes, arePrimariesIncapable(outcome));
    },
    word: () => EMPTY_CHANGE,
  };
  changeClusterWide(resource, change, (code) => {
    // Sanitize decides whether data are accessible: the disk that came back may have been lost again.
    const options = { tag: 'primary-resumed', hard: true, forceRecalc: true };
    if (kind === 'primary-resume') setState(resource, { awaitsOutdating: false }, options);
    onEnd?.(isSuccess(code));
    refreshDerivedState(resource, kind);
    wakeStateWaiters(resource);
  });
  refreshDerivedState(resource, kind);
}

/** We agreed to a promotion and missed the verdict. That node may write without us, so our disks are Consistent, as after a lost Primary. */
export function askAboutPromotion(resource: Resource): void {
  if (!resource.usesQuorum || resource.isPrimary || hasPrimaryPeer(resource)) return;
  changeState(resource, { tag: 'lost-peer', hard: true }, () => {
    for (const { next } of resource.devices)
      if (next.disk === DiskState.UpToDate) next.disk = DiskState.Consistent;
  });
  askSoon(resource);
}

/** Under quorum a new Primary counts a distant disk as a voter, until that disk has stored Outdated and makes an empty change. */
export function confirmOutdated(resource: Resource): void {
  if (resource.usesQuorum && resource.devices.some(({ now }) => isStale(now.disk))) askSoon(resource);
}

const askSoon = (resource: Resource): void =>
  resource.soon(() => {
    if (!resource.twopc.asksAboutLostPeer) askCluster(resource, 'lost-peer');
  });

/** *In commit.* A peer that disconnected in an orderly way causes no such two-phase commit. */
export function askAboutLostPeer(connection: Connection): void {
  const { resource } = connection;
  resource.soon(() => {
    const { cstate } = connection.now;
    const isAgreed = cstate === ConnectionState.Disconnecting || cstate === ConnectionState.TearDown;
    if (connection.link.expectsEnd || isAgreed) return;
    if (hasNode(resource.members, connection.peerNodeId)) askCluster(resource, 'lost-peer');
  });
}

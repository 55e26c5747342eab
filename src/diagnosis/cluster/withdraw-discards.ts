/** A pending `--discard-my-data` makes any step that lets two hosts meet one that may give up data. */
import { type HostState, nodeIdOf } from '../host-state';
import { willDiscard, withdrawStep } from '../pending-discard';
import { changedOn, type ClusterView, type PlanStep } from './cluster-view';
import { losersTo } from './end-divergence';

/** Disks of one generation differ after a verify or a crash. The flag then decides whose blocks count. */
const differsFrom = (view: ClusterView, host: HostState, peer: HostState): boolean =>
  changedOn(host, peer) > 0 &&
  !losersTo(view, peer).includes(host) &&
  view.volumesWhere(host, peer, 'same').some((volume) => view.data(host, volume)?.isConsistent);

function isAsPlanned(
  view: ClusterView,
  host: HostState,
  peer: HostState,
  keeper: HostState | undefined,
): boolean {
  if (view.unread.includes(peer) || differsFrom(view, host, peer)) return false;
  if (!view.hasData(peer)) return true;
  if (!view.hasDiverged) return losersTo(view, peer).length === 0;
  return (
    keeper !== undefined &&
    view.volumesWhere(peer, keeper, 'older', 'newer', 'diverged', 'unrelated').length === 0
  );
}

/** `keeper`: the host whose data is kept after a split brain, once that can be chosen. */
export function withdrawDiscards(view: ClusterView, keeper: HostState | undefined): readonly PlanStep[] {
  return view.hosts
    .filter((host) => view.hasData(host))
    .flatMap((host) =>
      (host.resource?.connections ?? [])
        .filter((connection) => willDiscard(host, connection))
        .filter(({ peerNodeId }) => {
          const peer = view.hosts.find((one) => nodeIdOf(one) === peerNodeId);
          return peer === undefined || !isAsPlanned(view, host, peer, keeper);
        })
        .map((connection) => ({ ...withdrawStep(view.name, connection), where: host.host })),
    );
}

/** Whose data a plan keeps after a split brain, unless the user chooses. */
import { changed, isLater, lastLine, LOST } from '../history';
import { type HostState, nodeIdOf } from '../host-state';
import {
  areConnected,
  changedOn,
  type ClusterView,
  connectionTo,
  isChangeUnknown,
  isPrimary,
  isSuspended,
  wasRestored,
} from './cluster-view';

/** The hosts that have the newest data of their side. */
export function candidates(view: ClusterView): readonly HostState[] {
  const holders = view.hosts.filter((host) => view.hasData(host));
  const isBehind = (host: HostState): boolean =>
    holders.some(
      (other) =>
        view.volumesWhere(host, other, 'older').length > 0 &&
        view.volumesWhere(host, other, 'newer', 'diverged').length === 0,
    );
  const newest = holders.filter((host) => !isBehind(host));
  return newest.length > 0 ? newest : holders;
}

interface Choice {
  readonly keeper: HostState;
  readonly because: string;
}

/** When the host was promoted while it was apart from the other side; -1: before that; 0: its journal does not tell. */
function promotedAt(view: ClusterView, host: HostState): number {
  const { events } = host;
  const promoted = lastLine(events, changed('role', { to: ['Primary'] }));
  if (promoted === undefined) return 0;
  const wasBefore = view
    .others(host)
    .filter((other) => view.haveDiverged(host, other))
    .some((other) =>
      isLater(
        events,
        lastLine(events, LOST, { peer: connectionTo(host, other)?.name ?? other.host }),
        promoted,
      ),
    );
  return wasBefore ? -1 : promoted.at;
}

/** The same for all hosts that have its data. */
function sidePromotedAt(view: ClusterView, host: HostState): number {
  const times = view.hosts
    .filter((other) => view.hasData(other) && !view.haveDiverged(host, other))
    .map((other) => promotedAt(view, other));
  return Math.max(...times) || Math.min(...times);
}

/** The first criterion that tells the sides apart decides. */
export function chooseKeeper(view: ClusterView): Choice | undefined {
  const serves = (host: HostState): boolean =>
    view.hosts.some(
      (one) => isPrimary(one) && !isSuspended(one) && (one === host || areConnected(one, host)),
    );
  const changed = (host: HostState): number =>
    Math.max(
      0,
      ...view.others(host).map((other) => (view.haveDiverged(host, other) ? changedOn(host, other) : 0)),
    );
  const mayHaveChanged = (host: HostState): boolean =>
    view.others(host).some((other) => view.haveDiverged(host, other) && isChangeUnknown(host, other));
  const criteria: readonly (readonly [string, (host: HostState) => number | boolean])[] = [
    [
      'its disk is consistent',
      (host) => view.volumes.every((volume) => view.data(host, volume)?.isConsistent !== false),
    ],
    [
      'the other side was restored from a snapshot',
      (host) => !view.others(host).some((other) => wasRestored(host, other)),
    ],
    ['the other side has changed nothing', (host) => changed(host) > 0 || mayHaveChanged(host)],
    ['it has quorum', ({ resource }) => resource?.devices.every(({ info }) => info.hasQuorum) === true],
    ['a Primary is using it', serves],
    // After a forced fail-over the old Primary has its whole activity log out of sync, and may have more hosts.
    ['that side was promoted last', (host) => sidePromotedAt(view, host)],
    [
      'more hosts have it',
      (host) => view.hosts.filter((other) => view.hasData(other) && !view.haveDiverged(host, other)).length,
    ],
    ['more was changed there', changed],
    ['nothing else tells the sides apart', (host) => -nodeIdOf(host)],
  ];
  let left = candidates(view);
  for (const [because, value] of criteria) {
    const best = Math.max(...left.map((host) => Number(value(host))));
    left = left.filter((host) => Number(value(host)) === best);
    const [keeper] = left;
    if (keeper === undefined || left.some((host) => view.haveDiverged(host, keeper))) continue;
    // A Secondary is no source for a host that does not reach its Primary.
    const primary = candidates(view).find(
      (host) => isPrimary(host) && areConnected(host, keeper) && !view.haveDiverged(host, keeper),
    );
    return { keeper: primary ?? keeper, because };
  }
  return undefined;
}

/** Split brain and unrelated data: one side's data is kept, and the hosts of the other sides are overwritten. */
import { type ConnectAttemptFacts } from '../../contract/refusals';
import { ConnectionState } from '../../contract/states';
import { drbdadm, inTurn, onConnection } from '../commands';
import { isOpen, openerNames } from '../demote';
import { startAnew } from '../diverged-data';
import { isConnected } from '../finding';
import { caseOf, type HostState, nodeIdOf } from '../host-state';
import { sizeText } from '../quantities';
import { saveHosts } from '../save-first';
import {
  areConnected,
  changedOn,
  isChangeUnknown,
  type ClusterView,
  connectionTo,
  detachedVolumes,
  type PlanStep,
  refusalBetween,
} from './cluster-view';
import { attach, demote, networkRemedy, remedyBetween, start } from './harmless-steps';

const APART = 'keeps the hosts disconnected until you have chosen whose data to keep';
/** Reasons that come after the settings were agreed on, and end with the next `connect`. */
const ABOUT_DATA: readonly string[] = [
  'dry-run',
  'held-open',
  'primary-is-older',
  'two-primaries',
  'refused-by-peer',
  'not-exposed-data',
  'behind-lost-primary',
  'disk-set-back',
];

/**
 * Brings up every disk without letting it meet a peer. A handshake could end the split brain by itself, by quorum or by an
 * after-sb policy, and so give up data unannounced.
 */
export function bringUpApart(view: ClusterView): readonly PlanStep[] {
  const effect = APART;
  return view.hosts
    .filter((host) => view.hasData(host) || view.unread.includes(host))
    .flatMap((host) => {
      const [where, starts, attaches] = [host.host, start(view, host), attach(host)];
      const disconnect = { where, command: drbdadm('disconnect', '--force', view.name), effect };
      if (starts.length === 0)
        return attaches.length === 0
          ? []
          : [...demote(host, 'its disk may hold different data'), disconnect, ...attaches];
      const leave = view.others(host).flatMap((peer) => {
        const connection = connectionTo(peer, host);
        if (connection === undefined || connection.info.connection === ConnectionState.StandAlone) return [];
        return [
          { where: peer.host, command: onConnection(view.name, connection, 'disconnect', '--force'), effect },
        ];
      });
      return [...leave, ...starts, disconnect];
    });
}

const isTrying = (host: HostState, peer: HostState): boolean =>
  (connectionTo(host, peer)?.info.connection ?? ConnectionState.StandAlone) !== ConnectionState.StandAlone;

/** A handshake has shown that they reach each other and cannot connect. */
function haveMet(one: HostState, other: HostState): boolean {
  const kinds = [refusalBetween(one, other)?.kind, refusalBetween(other, one)?.kind];
  const isLogged = kinds.some((kind) => kind === 'split-brain' || kind === 'unrelated-data');
  if (areConnected(one, other) || kinds.some((kind) => kind !== undefined && ABOUT_DATA.includes(kind)))
    return true;
  return isLogged && !(isTrying(one, other) && isTrying(other, one));
}

const attemptOf = (host: HostState, peer: HostState): ConnectAttemptFacts | undefined =>
  host.facts?.attempts?.find(({ peerNodeId }) => peerNodeId === nodeIdOf(peer));

/**
 * The handshake that an earlier plan has started, if it has not ended yet. It can take as long as connect-int, and a plan
 * that began it anew would keep it from ever ending for a user who asks sooner.
 */
function handshakeUnderWay(keeper: HostState, loser: HostState): 'test' | 'overwrite' | undefined {
  if (!isTrying(keeper, loser) || !isTrying(loser, keeper) || remedyBetween(keeper, loser) !== undefined)
    return undefined;
  const [there, back] = [attemptOf(keeper, loser), attemptOf(loser, keeper)];
  if (there?.tentative === true || back?.tentative === true) return 'test';
  // A plan disconnects the loser first: beside a Primary of its own it cannot become the sync target.
  const isAlone = loser.resource?.connections.some(isConnected) === false;
  return back?.discardMyData === true && isAlone ? 'overwrite' : undefined;
}

const waitStep = (view: ClusterView, keeper: HostState, loser: HostState, until: string): PlanStep => ({
  where: loser.host,
  first: networkRemedy(loser, keeper),
  command: drbdadm('status', view.name),
  effect: `shows the progress; wait until ${until}`,
});

/**
 * --discard-my-data stays in force until the hosts meet, and would then act on whatever their data are by that time. So a
 * handshake that changes nothing comes first.
 */
export function testHandshakes(view: ClusterView, keeper: HostState): readonly PlanStep[] {
  return losersTo(view, keeper)
    .filter((loser) => !haveMet(keeper, loser))
    .flatMap((loser) => {
      const underWay = handshakeUnderWay(keeper, loser);
      if (underWay === 'overwrite') return [];
      if (underWay === 'test')
        return [waitStep(view, keeper, loser, `${keeper.host} and ${loser.host} have compared their data`)];
      const [there, back] = [connectionTo(keeper, loser), connectionTo(loser, keeper)];
      if (there === undefined || back === undefined) return [];
      const ends = [[keeper.host, there] as const, [loser.host, back] as const];
      const isCut = isTrying(keeper, loser) && isTrying(loser, keeper);
      const remedy = remedyBetween(keeper, loser) ?? (isCut ? networkRemedy(keeper, loser) : undefined);
      return [
        ...ends.map(([where, end]) => ({
          where,
          command: onConnection(view.name, end, 'disconnect', '--force'),
          effect: APART,
        })),
        ...ends.map(([where, end], index) => ({
          where,
          ...(index === 0 && remedy !== undefined && { first: remedy }),
          command: inTurn(
            ...(remedyBetween(keeper, loser) === undefined
              ? []
              : [drbdadm('net-options', `${view.name}:${end.name}`)]),
            onConnection(view.name, end, 'connect', '--tentative'),
          ),
          effect: `lets ${keeper.host} and ${loser.host} compare their data, as a test; changes nothing`,
        })),
      ];
    });
}

/** Hosts that have writes which the keeper lacks. */
export const losersTo = (view: ClusterView, keeper: HostState): readonly HostState[] =>
  view
    .others(keeper)
    .filter((host) => view.haveDiverged(host, keeper) || view.volumesWhere(host, keeper, 'newer').length > 0);

function lostWrites(loser: HostState, keeper: HostState): string {
  const amount = isChangeUnknown(loser, keeper)
    ? `their amount is not known; check first that the disk of ${keeper.host} was not restored from a snapshot`
    : `${sizeText(changedOn(loser, keeper))} are out of sync`;
  return `all writes on ${loser.host} that ${keeper.host} lacks (${amount})`;
}

/** It connects to all that have the keeper's data: the flag would reverse a resync to a host that is merely older. */
function overwrite(
  view: ClusterView,
  loser: HostState,
  keeper: HostState,
  sources: readonly HostState[],
): PlanStep {
  const unrelated = view.unrelatedVolumes(loser, keeper);
  const own = caseOf(loser);
  const common = {
    where: loser.host,
    effect: `overwrites ${loser.host} with the data of ${keeper.host}`,
    ...saveHosts(own),
  };
  if (unrelated.length > 0)
    return {
      ...common,
      ...(own !== undefined &&
        isOpen(own) && { first: `stop ${openerNames(own)} on ${loser.host}, or unmount` }),
      command: startAnew(view.name, unrelated),
      loses: `all data on ${loser.host} that ${keeper.host} lacks: the disks hold unrelated data`,
    };
  const connections = sources.flatMap((source) => connectionTo(loser, source) ?? []);
  return {
    ...common,
    command: inTurn(
      ...connections.map((one) => onConnection(view.name, one, 'connect', '--discard-my-data')),
    ),
    loses: lostWrites(loser, keeper),
  };
}

export function endDivergence(view: ClusterView, keeper: HostState): readonly PlanStep[] {
  const losers = losersTo(view, keeper);
  const waits = losers
    .filter((loser) => handshakeUnderWay(keeper, loser) === 'overwrite')
    .map((loser) => ({
      ...waitStep(view, keeper, loser, `${loser.host} has taken the data of ${keeper.host}`),
      loses: lostWrites(loser, keeper),
    }));
  if (waits.length > 0) return waits;
  const isEqual = (host: HostState): boolean =>
    view.volumes.every((volume) => view.relation(host, keeper, volume) === 'same') &&
    detachedVolumes(host).length === 0;
  const sources = [
    keeper,
    ...view
      .others(keeper)
      .filter(
        (host) =>
          isEqual(host) && areConnected(host, keeper) && losers.every((loser) => haveMet(host, loser)),
      ),
  ];
  const onLosingSide = (host: HostState): boolean =>
    losers.includes(host) || (!view.hasData(host) && !areConnected(host, keeper));
  const leave = losers.map(({ host }) => ({
    where: host,
    command: drbdadm('disconnect', '--force', view.name),
    effect: 'keeps the data of this host from being resynced to other hosts',
  }));
  const listen = sources.flatMap((source) =>
    losers.flatMap((loser) => {
      const connection = connectionTo(source, loser);
      if (connection?.info.connection !== ConnectionState.StandAlone) return [];
      const command = onConnection(view.name, connection, 'connect');
      return [
        {
          where: source.host,
          command,
          effect: `waits for ${loser.host}; overwrites nothing on ${source.host}`,
        },
      ];
    }),
  );
  return [
    ...view.hosts.filter(onLosingSide).flatMap((host) => demote(host, `the data of ${keeper.host} is kept`)),
    ...leave,
    ...listen,
    ...losers.map((loser) => overwrite(view, loser, keeper, sources)),
  ];
}

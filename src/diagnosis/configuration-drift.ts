/** What runs, compared with what is configured. */
import { drbdadm, drbdsetup, inTurn } from './commands';
import { type Case, type Finding, listed, peerName, type Step, Weight } from './finding';
import { lastRequest } from './history';

/** Peers and volumes that are configured and do not run. */
export function missingParts({ resource, configured }: Case): readonly string[] {
  if (configured === undefined) return [];
  const peers = configured.peers.filter(({ nodeId }) =>
    resource.connections.every(({ peerNodeId, paths }) => peerNodeId !== nodeId || paths.length === 0),
  );
  const volumes = configured.volumes.filter(({ volume }) =>
    resource.devices.every((one) => one.volume !== volume),
  );
  return [
    ...peers.map(({ name }) => `the connection to ${name}`),
    ...volumes.map(({ volume }) => `volume ${volume}`),
  ];
}

function incomplete(subject: Case): readonly Finding[] {
  const missing = missingParts(subject);
  if (missing.length === 0) return [];
  const down = lastRequest(subject.events, ['down'], false);
  const cause = down === undefined ? '' : " A 'down' failed half way, after it had removed these parts.";
  return [
    {
      id: 'incomplete',
      weight: Weight.Degraded,
      title: `${listed(missing)} missing`,
      since: down?.at,
      meaning: `Configured, but not running on this host: ${listed(missing)}.${cause}`,
      data: 'The missing parts are not replicated.',
      steps: [
        {
          command: drbdadm('adjust', subject.resource.name),
          effect: 'starts the missing parts; loses nothing',
        },
      ],
    },
  ];
}

function unconfiguredPeers({ resource, configured }: Case): readonly Finding[] {
  const extra = resource.connections.filter(
    ({ peerNodeId }) => configured?.hosts.every(({ nodeId }) => nodeId !== peerNodeId) === true,
  );
  if (extra.length === 0) return [];
  const names = listed(extra.map(peerName));
  return [
    {
      id: 'not-configured',
      weight: Weight.Note,
      title: `${names} not configured`,
      meaning: `The connection to ${names} exists, but is not in the configuration. The next 'adjust' removes it.`,
      steps: [
        { command: drbdadm('plan', 'adjust', resource.name), effect: 'shows what adjust would change' },
      ],
    },
  ];
}

/** The other hosts, if the configuration connects this one to none of them. */
export function hostsWithoutConnection({ configured, resource }: Case): readonly string[] {
  if (configured === undefined || configured.peers.length > 0 || resource.connections.length > 0) return [];
  return configured.hosts.filter(({ nodeId }) => nodeId !== configured.nodeId).map(({ name }) => name);
}

function leftOut(subject: Case): readonly Finding[] {
  const others = hostsWithoutConnection(subject);
  if (others.length === 0) return [];
  return [
    {
      id: 'no-connection',
      weight: Weight.Broken,
      title: 'no connection is configured',
      meaning: `The configuration also has ${listed(others)}, but no connection names this host.`,
      data: 'Nothing is replicated to or from here.',
      steps: [
        {
          where: 'every host',
          first: `add ${subject.host} to connection-mesh in the resource file`,
          command: drbdadm('adjust', subject.resource.name),
          effect: 'connects this host to the others',
        },
      ],
    },
  ];
}

function changedOptions({ resource, configured }: Case): readonly Finding[] {
  const options = configured?.otherOptions ?? [];
  if (options.length === 0) return [];
  return [
    {
      id: 'other-options',
      weight: Weight.Note,
      title: 'options differ from the configuration',
      meaning: `The resource runs with ${listed(options)}. The next 'adjust' or restart changes that.`,
      steps: [
        { command: drbdadm('plan', 'adjust', resource.name), effect: 'shows what adjust would change' },
      ],
    },
  ];
}

/** Nodes that were removed from the configuration, and that the meta-data still count for quorum. */
export function leftOverVoters({ resource, configured, facts }: Case): readonly number[] {
  if (configured === undefined || (resource.options.quorum ?? 'off') === 'off') return [];
  const nodes = new Set(facts?.volumes.flatMap(({ unconfiguredNodes }) => unconfiguredNodes));
  return [...nodes].filter((node) => configured.hosts.every(({ nodeId }) => nodeId !== node));
}

export const forgetStep = (resource: string, nodes: readonly number[]): Step => ({
  command: inTurn(...nodes.map((node) => drbdsetup('forget-peer', resource, node))),
  effect:
    'removes its vote and its bitmap slot, and gives up any write that it alone has; should it ever come back it needs a full sync',
});

/** Without quorum, forgetting a voter forces the others to count without it. */
export const hasQuorum = ({ resource }: Case): boolean =>
  resource.devices.every(({ info }) => info.hasQuorum);
export const forcedBy = (names: string): Pick<Step, 'first' | 'loses'> => ({
  first: `make sure that ${names} is off and stays off: this forces quorum`,
  loses: `all writes on the hosts that are not connected. If one of them is still running, this makes a split brain`,
});

function leftOverVotes(subject: Case): readonly Finding[] {
  const nodes = leftOverVoters(subject);
  if (nodes.length === 0) return [];
  const names = listed(nodes.map((node) => `node-id ${node}`));
  return [
    {
      id: 'removed-node-votes',
      weight: Weight.Degraded,
      title: `removed ${names} still ${nodes.length === 1 ? 'votes' : 'vote'}`,
      meaning: `The meta-data still list ${names}, which is not in the configuration of ${subject.host}. It counts as a missing host, so quorum is lost sooner than the configuration suggests.`,
      steps: [
        {
          first: `if ${names} is new, or is to stay: copy the configuration from a host that has it`,
          command: drbdadm('adjust', subject.resource.name),
          effect: 'connects to it',
        },
        {
          ...forgetStep(subject.resource.name, nodes),
          where: 'every host with a disk',
          ...(hasQuorum(subject) ? { first: `only if ${names} was removed for good` } : forcedBy(names)),
        },
      ],
    },
  ];
}

export const driftFindings = (subject: Case): readonly Finding[] => [
  ...leftOut(subject),
  ...incomplete(subject),
  ...unconfiguredPeers(subject),
  ...changedOptions(subject),
  ...leftOverVotes(subject),
];

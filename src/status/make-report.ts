/** From the answers of the nodes to the `Report`. Pure. */
import { diskStateName, ReplicationState, roleName } from '../contract/states';
import { drbdadm } from '../diagnosis/commands';
import { isConnected, peerName, Weight } from '../diagnosis/finding';
import { nodeIdOf } from '../diagnosis/host-state';
import { progressOf } from '../diagnosis/resync-speed';
import {
  type ClusterAnswers,
  type ClusterFinding,
  isUpToDate,
  lastBackup,
  lastScrub,
  layoutOf,
  primariesOf,
  unaskedPrimaries,
  wantedBy,
  wantsDisk,
} from '../health/answers';
import { type NodeState } from '../health/duties';
import { allFindings, isProblem } from '../health/findings';
import {
  type Copy,
  type Health,
  type Link,
  type Report,
  type ReportFinding,
  type ReportNode,
  type ReportResource,
  type ReportStep,
  type Severity,
} from '../health/report';
import { partsOf, runsOn } from '../health/service-findings';

export interface ResourceFinding extends ClusterFinding {
  readonly resource: string;
}

const byName = new Intl.Collator('en', { numeric: true }).compare;
const sortedSet = (names: readonly string[]): string[] => [...new Set(names)].sort(byName);
const timeOf = (at: number | undefined): string | undefined => (at ? new Date(at).toISOString() : undefined);

const severityOf = (finding: ClusterFinding): Severity =>
  finding.weight === Weight.Broken ? 'critical' : isProblem(finding) ? 'warning' : 'note';

function healthOf(findings: readonly ClusterFinding[]): Health {
  const all = findings.map(severityOf);
  return all.includes('critical') ? 'critical' : all.includes('warning') ? 'warning' : 'ok';
}

/** One node's advice may give up data. That takes the plan of `why --cluster`, which has seen all disks. */
function stepsOf({ steps, host = '', resource }: ResourceFinding): ReportStep[] {
  if (steps.some(({ loses }) => loses !== undefined))
    return [
      { host, command: drbdadm('why', '--cluster', resource), effect: 'prints a plan; changes nothing' },
    ];
  return steps.map(({ where = host, first, command, effect }) => ({ host: where, first, command, effect }));
}

/** Their texts name a node, and no resource. */
const OF_NODE = new Set(['node-silent', 'drained']);

function meaningOf(
  { id, host, meaning, resource }: ResourceFinding,
  all: readonly ResourceFinding[],
): string {
  const isExample = !OF_NODE.has(id) && all.some((one) => one.resource !== resource);
  return (
    (isExample ? `For ${resource}: ` : '') + meaning.replace(/\b[Tt]his host\b/g, (words) => host ?? words)
  );
}

/** Where one node is lost, all resources say the same. `findings`: worst first. */
export function grouped(findings: readonly ResourceFinding[]): ReportFinding[] {
  const groups = Map.groupBy(findings, ({ id, weight, title, shared = title, host }) =>
    [id, weight, shared, OF_NODE.has(id) ? host : ''].join('\n'),
  );
  return [...groups.values()].flatMap((all) =>
    all.slice(0, 1).map((first) => ({
      id: first.id,
      status: severityOf(first),
      title: first.shared ?? first.title,
      meaning: meaningOf(first, all),
      since: timeOf(first.since),
      resources: sortedSet(all.map(({ resource }) => resource)),
      hosts: sortedSet(all.flatMap(({ host }) => host ?? [])),
      steps: stepsOf(first),
    })),
  );
}

function copyOf(state: NodeState): Copy {
  const { host, resource } = state;
  if (resource === undefined) return { host, role: 'down', disk: 'unknown' };
  const disks = resource.devices
    .filter(({ info }) => info.intentionalDiskless !== true)
    .map(({ info }) => info.disk);
  const targets: readonly number[] = [ReplicationState.SyncTarget, ReplicationState.PausedSyncT];
  const resyncs = resource.connections.flatMap((connection) =>
    connection.peerDevices.flatMap(({ info, statistics }) => {
      const progress = targets.includes(info.replication) ? progressOf(statistics) : undefined;
      if (progress === undefined) return [];
      return { from: peerName(connection), percent: progress.percent, secondsLeft: progress.secondsLeft };
    }),
  );
  // Of several sources, all but one are paused.
  const [resync] = resyncs.sort((a, b) => b.percent - a.percent);
  const disk =
    disks.length === 0 ? (wantsDisk(state) ? 'Diskless' : 'none') : diskStateName(Math.min(...disks));
  return { host, role: roleName(resource.info.role), disk, resync };
}

/** A disk that is cut off from the Primary may still call itself UpToDate. */
function goodCopies(answers: ClusterAnswers): number {
  const [primary] = primariesOf(answers);
  const follows = (state: NodeState): boolean =>
    primary === undefined ||
    primary === state ||
    primary.resource?.connections.some((one) => one.peerNodeId === nodeIdOf(state) && isConnected(one)) ===
      true;
  return answers.hosts.filter((state) => isUpToDate(state) && follows(state)).length;
}

function resourceOf(answers: ClusterAnswers, findings: readonly ClusterFinding[]): ReportResource {
  const { name, hosts, silent } = answers;
  const wanted = wantedBy(answers);
  const { used = 0, free } = hosts.flatMap(({ duties }) => duties?.mounts ?? [])[0] ?? {};
  const sizes = hosts.map(({ resource }) =>
    (resource?.devices ?? []).reduce((sum, { statistics }) => sum + (statistics?.size ?? 0) * 512, 0),
  );
  return {
    name,
    status: healthOf(findings),
    primaries: [...primariesOf(answers).map(({ host }) => host), ...unaskedPrimaries(answers)],
    manager: wanted?.manager,
    services: (wanted === undefined ? [] : partsOf(wanted)).map((part) => ({
      ...part,
      runsOn: hosts.filter((state) => runsOn(state, part)).map(({ host }) => host),
    })),
    copies: [
      ...hosts.map(copyOf),
      ...silent.map(({ host }) => ({ host, role: 'unknown', disk: 'unknown' })),
    ].sort((a, b) => byName(a.host, b.host)),
    goodCopies: goodCopies(answers),
    wantedCopies: layoutOf(answers).disks,
    sizeBytes: Math.max(0, ...sizes),
    usedPercent: free === undefined ? undefined : Math.ceil((100 * used) / Math.max(1, used + free)),
    backupFolder: wanted?.backup,
    lastBackup: timeOf(lastBackup(answers)),
    lastScrub: timeOf(lastScrub(answers)),
  };
}

function nodesOf(cluster: readonly ClusterAnswers[], resources: readonly ReportResource[]): ReportNode[] {
  const states = cluster.flatMap(({ hosts }) => hosts);
  const silent = cluster.flatMap((answers) => answers.silent);
  return sortedSet([...states, ...silent].map(({ host }) => host)).map((name) => ({
    name,
    state: silent.some(({ host, lacksResource }) => host === name && lacksResource !== true)
      ? 'silent'
      : states.some(({ host, duties }) => host === name && duties?.isDrained === true)
        ? 'drained'
        : 'up',
    primaryOf: resources.filter(({ primaries }) => primaries.includes(name)).length,
  }));
}

function linksOf(cluster: readonly ClusterAnswers[]): Link[] {
  const all = cluster.flatMap(({ hosts }) => {
    const ends = hosts.flatMap(({ host, configured, resource }) => {
      const peers =
        configured?.peers ??
        resource?.connections.map((one) => ({ name: peerName(one), nodeId: one.peerNodeId }));
      return (peers ?? []).map(({ name, nodeId }) => {
        const peer = configured?.hosts.find((node) => node.nodeId === nodeId)?.name ?? name;
        const isUp =
          resource?.connections.some((one) => one.peerNodeId === nodeId && isConnected(one)) === true;
        return { key: sortedSet([host, peer]).join('\n'), isUp };
      });
    });
    return [...Map.groupBy(ends, ({ key }) => key)].map(([key, both]) => ({
      key,
      isUp: both.every(({ isUp }) => isUp),
    }));
  });
  return [...Map.groupBy(all, ({ key }) => key)].map(([key, links]) => {
    const [one = '', other = ''] = key.split('\n');
    return {
      between: [one, other],
      connected: links.filter(({ isUp }) => isUp).length,
      resources: links.length,
    };
  });
}

export function makeReport(given: readonly ClusterAnswers[], now: number): Report {
  const cluster = given.toSorted((a, b) => byName(a.name, b.name));
  const findings = cluster.map((answers) =>
    allFindings(answers).map((one) => ({ ...one, resource: answers.name })),
  );
  const all = findings.flat().sort((a, b) => b.weight - a.weight);
  const resources = cluster.map((answers, index) => resourceOf(answers, findings[index] ?? []));
  return {
    status: healthOf(all),
    time: new Date(now).toISOString(),
    problems: grouped(all.filter(isProblem)),
    notes: grouped(all.filter((one) => !isProblem(one))),
    nodes: nodesOf(cluster, resources),
    links: linksOf(cluster),
    resources,
  };
}

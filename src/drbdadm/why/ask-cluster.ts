/** Asks the other hosts of some resources: those of a lab directly, all others over ssh. */
import { ControlError } from '../../program/control-error';
import { peerName } from '../../diagnosis/finding';
import {
  type HostState,
  isStandby,
  type NamedNode,
  nodeIdOf,
  type SilentHost,
} from '../../diagnosis/host-state';
import { runToEnd } from '../../program/run-to-end';
import { shellWord, sshCommand } from '../../program/shell';
import { errorMessage } from '../../program/system-error';
import { type ClusterAnswers } from '../../health/answers';
import { type NodeState } from '../../health/duties';
import { askHost, type LocalHost } from './ask-host';
import { readStateDocument } from './state-document';

/** The states, or why there are none. */
export type Answer = readonly NodeState[] | string;

const PATIENCE = 60_000;

export async function overSsh(
  host: string,
  names: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<Answer> {
  const remote = [env.UDRBD_REMOTE_DRBDADM || 'drbdadm', 'why', '--state', ...names.map(shellWord)].join(' ');
  const signal = AbortSignal.timeout(PATIENCE);
  try {
    const { exitCode, stdout, stderr } = await runToEnd(sshCommand(host, remote, env), { env, signal });
    if (exitCode !== 0)
      return stderr.trim().split('\n').at(-1)?.slice(0, 200) || `ssh ended with exit code ${exitCode}`;
    return readStateDocument(stdout) ?? 'its answer cannot be read; all hosts need the same release of udrbd';
  } catch (error) {
    return signal.aborted ? `no answer within ${PATIENCE / 1000} s` : errorMessage(error);
  }
}

export async function askDirectly(host: LocalHost, names: readonly string[]): Promise<Answer> {
  try {
    return await askHost(host, names);
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    return error.message;
  }
}

/** Every node that this host knows of but itself. */
export function otherNodes(state: HostState): readonly NamedNode[] {
  const running = state.resource?.connections.map((one) => ({ name: peerName(one), nodeId: one.peerNodeId }));
  return (state.configured?.hosts ?? running ?? []).filter(({ nodeId }) => nodeId !== nodeIdOf(state));
}

/** The hosts to ask. Each host of the resource below a stacked one may run that node, this host's own too. */
export const hostsToAsk = (state: HostState): readonly NamedNode[] => [
  ...otherNodes(state).flatMap(({ name, nodeId, runsOn = [name] }) =>
    runsOn.map((one) => ({ name: one, nodeId })),
  ),
  ...(isStandby(state) ? (state.configured?.hosts ?? []) : [])
    .filter(({ nodeId }) => nodeId === nodeIdOf(state))
    .flatMap(({ nodeId, runsOn = [] }) =>
      runsOn.filter((name) => name !== state.host).map((name) => ({ name, nodeId })),
    ),
];

/** Of the hosts that can run one node of a stacked resource: the one that does, or else the first. */
export const withoutStandbys = (hosts: readonly HostState[]): readonly HostState[] =>
  hosts.filter((host) => {
    if (!isStandby(host)) return true;
    const same = hosts.filter((other) => nodeIdOf(other) === nodeIdOf(host));
    return same.every(isStandby) && same[0] === host;
  });

export function sideBySide(own: NodeState, answers: ReadonlyMap<string, Answer>): ClusterAnswers {
  const hosts = [own];
  const silent: (SilentHost & { readonly nodeId: number })[] = [];
  for (const { name: host, nodeId } of hostsToAsk(own)) {
    const answer = answers.get(host) ?? 'it was declared gone';
    const state = typeof answer === 'string' ? undefined : answer.find(({ name }) => name === own.name);
    const lacks = (problem: string): void => void silent.push({ host, problem, nodeId });
    if (typeof answer === 'string') lacks(answer);
    else if (state === undefined)
      silent.push({
        host,
        nodeId,
        problem: `${own.name} is neither configured nor running there`,
        lacksResource: true,
      });
    else if (nodeIdOf(state) !== nodeId && hosts.some((one) => nodeIdOf(one) === nodeIdOf(state)))
      lacks(`the host that answered has node-id ${nodeIdOf(state)}, not ${nodeId}`);
    else hosts.push({ ...state, host });
  }
  const runsElsewhere = (nodeId: number): boolean =>
    hosts.some((one) => nodeIdOf(one) === nodeId && one.configured?.lower?.isPrimary === true);
  return {
    name: own.name,
    hosts: withoutStandbys(hosts).toSorted((a, b) => nodeIdOf(a) - nodeIdOf(b)),
    silent: silent.filter(({ nodeId }) => !runsElsewhere(nodeId)).map(({ nodeId: _, ...rest }) => rest),
  };
}

interface Ways {
  readonly env: NodeJS.ProcessEnv;
  readonly labHosts: readonly LocalHost[];
  readonly gone: readonly string[];
}

/** `names`: as the user gave them; none means all. */
export async function askCluster(
  own: readonly HostState[],
  names: readonly string[],
  ways: Ways,
): Promise<readonly ClusterAnswers[]> {
  const others = new Set(own.flatMap(hostsToAsk).map(({ name }) => name));
  const ask = async (host: string): Promise<readonly [string, Answer]> => {
    const local = ways.labHosts.find(({ name }) => name === host);
    return [host, await (local === undefined ? overSsh(host, names, ways.env) : askDirectly(local, names))];
  };
  const answers = new Map(
    await Promise.all([...others].filter((host) => !ways.gone.includes(host)).map(ask)),
  );
  return own.map((state) => sideBySide(state, answers));
}

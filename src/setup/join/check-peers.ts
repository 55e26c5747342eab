/** Why this node cannot listen, and why a peer is not connected. */
import { logFilePath, runDirectoryPath } from '../../host-files/run-directory';
import { type ClusterNode, endpoint } from '../cluster';
import { tryToConnect, tryToListen } from '../ports';
import { SetupError } from '../../command/setup-error';
import { type Joining } from './joining';
import { ask } from '../../command/programs';
import { type PeerState, type ResourceState, stateWhen } from './resource-state';

export interface Absence {
  readonly node: ClusterNode;
  /** False if it may just not have joined yet. */
  readonly isFault: boolean;
  readonly text: string;
}

/** Milliseconds: before ports are tried, and for a peer whose port is open (DRBD tries again every ten seconds). */
const [SHORT, LONG] = [1000, 45_000];

export async function checkOwnAddress({ me }: Joining): Promise<void> {
  const code = await tryToListen(me.address, me.port);
  if (code === undefined) return;
  const reasons: Readonly<Record<string, string>> = {
    EADDRNOTAVAIL: `${me.address} is not an address of this machine; 'ip address' lists them`,
    EADDRINUSE: `port ${me.port} is in use; 'ss -ltnp' shows the program; or run 'udrbd init' with another --port`,
  };
  throw new SetupError(`${me.name} cannot listen on ${endpoint(me)}: ${reasons[code] ?? code}`);
}

function unreachable({ me }: Joining, node: ClusterNode, code: string): Absence {
  const where = endpoint(node);
  if (code === 'ECONNREFUSED')
    return {
      node,
      isFault: false,
      text: `${node.name} has not joined yet: port ${where} is closed. If it has, a firewall rejects the port, or its file differs.`,
    };
  const text =
    code === 'ETIMEDOUT'
      ? `${node.name} does not answer at ${where}: the address is wrong, the machine is off, or a firewall drops TCP port ${node.port}.`
      : `${node.name} cannot be reached at ${where} from ${me.address} (${code}): the address is wrong, the machine is off, or a firewall rejects TCP port ${node.port}.`;
  return { node, isFault: true, text };
}

const CAUSES: readonly (readonly [inLog: RegExp, cause: string])[] = [
  [
    /Authentication of peer failed|AuthChallenge|AuthResponse/,
    'its file differs from this one: the shared-secret is not the same',
  ],
  [/incompatible|node.id/i, 'its file differs from this one'],
  [/TLS|certificate/, 'TLS fails: its file or its certificates differ, or a clock is wrong'],
  [/too small/, 'one of the disks is too small for the data of the other'],
  [/Unrelated data|Split-Brain/, "the disks hold conflicting data; 'drbdadm why' says how to choose one"],
];

const logFile = (): string => logFilePath(runDirectoryPath(process.env));

/** The log's lines about that peer which name a cause, the latest first. */
function refusalsInLog({ cluster }: Joining, node: ClusterNode): string[] {
  const about = new RegExp(`drbd ${cluster.name}(/\\d+ drbd\\d+)? ${node.name}:`);
  const lines = (ask('tail', '-n', '400', logFile()) ?? '').split('\n').reverse();
  return lines.filter((line) => about.test(line) && CAUSES.some(([inLog]) => inLog.test(line)));
}

const isOfThisRun = (line: string): boolean => Date.parse(line.split(' ')[0] ?? '') >= performance.timeOrigin;

function refused(joining: Joining, node: ClusterNode): Absence {
  const [latest = ''] = refusalsInLog(joining, node);
  const cause = CAUSES.find(([inLog]) => inLog.test(latest))?.[1];
  const text =
    `${node.name} at ${endpoint(node)} does not connect: ` +
    `${cause ?? 'its file differs from this one, or another program has that port'}. ` +
    `Give every node the same file, by 'udrbd apply FILE', or by 'udrbd join FILE' on both. The log is ${logFile()}.`;
  return { node, isFault: true, text };
}

const peerOf = (state: ResourceState | undefined, { id }: ClusterNode): PeerState | undefined =>
  state?.peers.find((peer) => peer.id === id);

async function absenceOf(joining: Joining, node: ClusterNode): Promise<Absence | undefined> {
  const settled = async (ms: number): Promise<PeerState | undefined> => {
    const isSettled = (state: ResourceState): boolean => {
      const peer = peerOf(state, node);
      return peer === undefined || peer.isConnected || peer.isStandAlone;
    };
    return peerOf(await stateWhen(joining.cluster.name, isSettled, ms), node);
  };
  const refusals = (): number => refusalsInLog(joining, node).filter(isOfThisRun).length;
  // The daemon never stops trying, and one refusal may be a damaged packet.
  const isRefused = (): boolean => refusals() > 1;
  let peer = await settled(SHORT);
  if (peer?.isConnected === false && !peer.isStandAlone) {
    const code = await tryToConnect(joining.me.address, node.address, node.port);
    if (code !== undefined) {
      // A node closes its port as soon as it has sockets to all of its peers, and in the pause after a refusal.
      peer = await settled(SHORT / 4);
      if (peer?.isReached === false && !peer.isStandAlone && refusals() === 0)
        return unreachable(joining, node, code);
    }
    for (
      let waited = 0;
      waited < LONG && peer?.isConnected === false && !peer.isStandAlone && !isRefused();
      waited += SHORT
    )
      peer = await settled(SHORT);
  }
  return peer?.isConnected === true ? undefined : refused(joining, node);
}

/** Waits for the peers that are there; tells of the others. */
export async function absentPeers(joining: Joining): Promise<readonly Absence[]> {
  const others = joining.cluster.nodes.filter((node) => node !== joining.me);
  const found = await Promise.all(others.map((node) => absenceOf(joining, node)));
  return found.flatMap((absence) => absence ?? []);
}

/** Blocks that a verify has found different: which disk is the damaged one, and how to overwrite it. */
import { type ConnectionSnapshot, type PeerDeviceSnapshot } from '../contract/snapshot';
import { DiskState, Role } from '../contract/states';
import { drbdadm, inTurn, udrbd } from './commands';
import { type Case, type Finding, listed, peerName, type Step, volumeName } from './finding';
import { saveHosts, saveNodes } from './save-first';

type Advice = Pick<Finding, 'data' | 'steps'>;

/** The nodes whose disks differ from ours in this volume. */
export const differingNodes = ({ facts }: Case, volume: number): readonly number[] =>
  facts?.volumes.find((each) => each.volume === volume)?.differingNodes ?? [];

/** To be run on the host `damaged`. */
export const overwriteStep = (
  resource: string,
  volume: number,
  damaged: string,
  good: string,
  isPrimary: boolean,
): Step => ({
  command: inTurn(
    ...(isPrimary ? [drbdadm('secondary', resource)] : []),
    drbdadm('invalidate', '--reset-bitmap=no', `${resource}:${good}/${volume}`),
  ),
  effect: `copies the differing blocks from ${good}, if ${damaged} has the damaged disk`,
  loses: `what ${damaged} holds in these blocks`,
});

export function adviceAfterVerify(
  subject: Case,
  connection: ConnectionSnapshot,
  peerDevice: PeerDeviceSnapshot,
): Advice {
  const advice = adviceByResync(subject, connection, peerDevice);
  const primary = subject.resource.connections.find(({ info }) => info.role === Role.Primary);
  const scrub: Step = {
    ...(primary !== undefined && { where: peerName(primary) }),
    command: udrbd('scrub', volumeName(subject, peerDevice), '--repair'),
    effect:
      'compares all disks, and repairs where most of them agree; elsewhere it changes nothing, and prints the choices',
  };
  return { ...advice, steps: [scrub, ...advice.steps] };
}

function adviceByResync(
  subject: Case,
  connection: ConnectionSnapshot,
  { volume }: PeerDeviceSnapshot,
): Advice {
  const { host, resource } = subject;
  const peer = peerName(connection);
  const thirds = resource.connections.filter(
    (other) =>
      other !== connection &&
      other.peerDevices.some((each) => each.volume === volume && each.info.disk === DiskState.UpToDate),
  );
  const isPrimary = resource.info.role === Role.Primary;
  const here = { ...overwriteStep(resource.name, volume, host, peer, isPrimary), ...saveHosts(subject) };
  const there = {
    ...overwriteStep(resource.name, volume, peer, host, connection.info.role === Role.Primary),
    ...saveNodes(subject, connection),
    where: peer,
  };
  const [third] = thirds.map(peerName);
  if (third === undefined)
    return {
      data: 'Both disks count as UpToDate, and it is unknown which has the right data.',
      steps: isPrimary ? [there, here] : [here, there],
    };
  const compare: Step = {
    where: peer,
    command: drbdadm('verify', `${resource.name}:${third}/${volume}`),
    effect: `compares ${peer} with ${third}; changes nothing. The disk that differs from both others is the damaged one`,
  };
  const differing = thirds.filter(({ peerNodeId }) => differingNodes(subject, volume).includes(peerNodeId));
  if (differing.length > 0)
    return {
      data: `This disk differs from ${listed([peer, ...differing.map(peerName)])}, so it is probably the damaged one. It counts as UpToDate, and is read from.`,
      steps: [compare, { ...here, first: `see that ${peer} and ${third} agree` }],
    };
  return {
    data: 'Both disks count as UpToDate. A third disk can tell which has the right data.',
    steps: [compare, { ...there, first: `see that ${peer} differs from ${third}, too` }],
  };
}

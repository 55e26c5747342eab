/** Split brain and unrelated data as one host sees them: with all the peers concerned in one finding, and one way out. */
import { type ConnectionSnapshot } from '../contract/snapshot';
import { ConnectionState } from '../contract/states';
import { drbdadm, inTurn, onConnection } from './commands';
import {
  askCluster,
  type Case,
  changedHere,
  type Finding,
  isConnected,
  listed,
  peerName,
  type Step,
  Weight,
} from './finding';
import { happened, lastLine, LOST } from './history';
import { withDiscard } from './pending-discard';
import { clock, sizeText } from './quantities';
import { connectionRefusal } from './refusals';
import { saveHosts } from './save-first';

const refusedFor = (subject: Case, kind: 'split-brain' | 'unrelated-data'): readonly ConnectionSnapshot[] =>
  subject.resource.connections.filter((one) => connectionRefusal(subject, one)?.kind === kind);

export const divergedPeers = (subject: Case): readonly ConnectionSnapshot[] => [
  ...refusedFor(subject, 'split-brain'),
  ...refusedFor(subject, 'unrelated-data'),
];

/**
 * `giveUp` overwrites this host. It is left to the plan for the cluster where a connected peer has the same data and would
 * have to give it up as well.
 */
function stepsOut(subject: Case, peers: readonly ConnectionSnapshot[], giveUp: Step): readonly Step[] {
  const { name, connections } = subject.resource;
  const names = listed(peers.map(peerName));
  const trying = peers.filter(({ info }) => info.connection !== ConnectionState.StandAlone);
  const isAlone = !connections.some(isConnected);
  const stopTrying = {
    command: drbdadm('disconnect', name),
    effect: 'stops the connection attempts of this host, which would be refused again',
  };
  const keep = {
    where: `the other host${peers.length > 1 ? 's' : ''}, ${names}`,
    command: drbdadm('adjust', name),
    effect: 'waits for a connection again; overwrites nothing there',
  };
  if (isAlone) return [askCluster(subject), ...(trying.length > 0 ? [stopTrying] : []), keep, giveUp];
  return [
    askCluster(subject),
    {
      ...keep,
      where: `${subject.host}, if the other host is to give up its data`,
      effect: `waits for ${names} again; overwrites nothing here`,
    },
  ];
}

function splitBrain(subject: Case, peers: readonly ConnectionSnapshot[]): Finding {
  const { resource, host, events } = subject;
  const names = listed(peers.map(peerName));
  const lost = peers.length > 1 ? undefined : lastLine(events, LOST, { peer: peers[0]?.name ?? '' });
  const changed = sizeText(Math.max(...peers.map(changedHere)));
  const command = inTurn(
    drbdadm('disconnect', resource.name),
    drbdadm('secondary', resource.name),
    // Only towards these: the flag also reverses a resync to a peer that is merely older.
    ...peers.map((peer) => onConnection(resource.name, peer, 'connect', '--discard-my-data')),
  );
  return {
    id: 'split-brain',
    weight: Weight.Broken,
    title: `split brain with ${names}`,
    shared: 'split brain',
    since: lastLine(events, happened('split-brain'))?.at,
    meaning:
      `${host} and ${names} were both written to while they were disconnected${lost === undefined ? '' : `, since ${clock(lost.at)}`}. ` +
      'Each side has changes that the other lacks, so they do not replicate until you choose whose changes to discard.',
    data: `${changed} were changed here and not on ${names}. Run '${drbdadm('why', resource.name)}' on ${names} to see how much was changed there. Look at both before you choose, and save what you want to keep${subject.facts === undefined ? '' : " with 'udrbd backup --as-is'"}.`,
    steps: stepsOut(subject, peers, {
      where: `${host}, if its changes are to be LOST`,
      command,
      effect: `once nothing uses the device here: overwrites its changes with the data of ${names}`,
      loses: `all that was written on ${host} since the split brain began (${changed})`,
      ...saveHosts(subject),
    }),
  };
}

function unrelated(subject: Case, peers: readonly ConnectionSnapshot[]): Finding {
  const { resource, host, events } = subject;
  const names = listed(peers.map(peerName));
  const volumes = peers.flatMap((peer) => {
    const refusal = connectionRefusal(subject, peer);
    return refusal?.kind === 'unrelated-data' ? [refusal.volume] : [];
  });
  return {
    id: 'unrelated-data',
    weight: Weight.Broken,
    title: `unrelated data on ${names}`,
    shared: 'unrelated data',
    since: lastLine(events, happened('unrelated-data'))?.at,
    meaning: `The disks of ${host} and ${names} hold unrelated data: their UUIDs have no common history.`,
    data: 'One side has to be overwritten by a full sync.',
    steps: stepsOut(subject, peers, {
      where: `${host}, if its data is to be LOST`,
      command: startAnew(resource.name, [...new Set(volumes)]),
      effect: `overwrites its whole disk with the data of ${names}`,
      loses: `all data on the disk of ${host}`,
      ...saveHosts(subject),
    }),
  };
}

/** Nothing less than new meta-data makes a disk accept unrelated data. */
export const startAnew = (resource: string, volumes: readonly number[]): string =>
  inTurn(
    drbdadm('down', resource),
    ...volumes.map((volume) => drbdadm('create-md', '--force', `${resource}/${volume}`)),
    drbdadm('up', resource),
  );

export function divergenceFindings(subject: Case): readonly Finding[] {
  const [split, strange] = [refusedFor(subject, 'split-brain'), refusedFor(subject, 'unrelated-data')];
  return [
    ...(split.length > 0 ? [withDiscard(subject, split, splitBrain(subject, split))] : []),
    ...(strange.length > 0 ? [unrelated(subject, strange)] : []),
  ];
}

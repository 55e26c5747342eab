/** The votes that a host stores for quorum (drbdd(8)). */
import { type ConnectionSnapshot } from '../contract/snapshot';
import { DiskState } from '../contract/states';
import { drbdadm, inTurn } from './commands';
import { askCluster, type Case, type Finding, isConnected, listed, peerName, Weight } from './finding';
import { connectionRefusal } from './refusals';

/** The current UUID that create-md writes. */
const JUST_CREATED = /^0+[45]$/;

/** This host has a blank disk, and refuses the only other disk that answers. So there is no choice of whose data to force. */
export function loneSurvivor(
  subject: Case,
  survivor: ConnectionSnapshot,
  volume: number,
): Finding | undefined {
  const { host, resource } = subject;
  const own = resource.devices.find((device) => device.volume === volume);
  if (own?.info.disk !== DiskState.Inconsistent || !JUST_CREATED.test(own.statistics?.currentUuid ?? ''))
    return undefined;
  const others = resource.connections.filter(
    (other) => other !== survivor && other.peerDevices.some(({ info }) => info.intentionalDiskless !== true),
  );
  const answers = (other: ConnectionSnapshot): boolean =>
    isConnected(other) || connectionRefusal(subject, other) !== undefined;
  if (others.some(answers)) return undefined;
  if (others.length === 0) return replacedNewestDisk(subject, peerName(survivor));
  const [peer, missing] = [peerName(survivor), listed(others.map(peerName))];
  return {
    id: 'blank-disk-waits',
    weight: Weight.Broken,
    title: `its blank disk gives ${peer} no quorum`,
    meaning:
      `The disk of ${host} is blank, and ${peer} has no quorum. ${missing} may have newer data than ${peer}, ` +
      `so ${host} refuses to connect until it has seen that. Both keep trying to connect.`,
    data: `Nothing is lost while ${missing} can come back.`,
    steps: [
      askCluster(subject),
      {
        where: peer,
        first: `only if ${missing} will never come back with its data`,
        command: inTurn(drbdadm('primary', '--force', resource.name), drbdadm('secondary', resource.name)),
        effect: `declares the data of ${peer} the newest; ${host} then connects and is resynced`,
        loses: `all writes on ${missing} that ${peer} lacks`,
      },
    ],
  };
}

export const voteFindings = (subject: Case): readonly Finding[] => [
  ...unstoredVote(subject),
  ...pendingVoters(subject),
];

function pendingVoters({ facts, host, resource }: Case): readonly Finding[] {
  const nodes = [...new Set(facts?.volumes.flatMap((volume) => volume.pendingVoters ?? []))];
  if (nodes.length === 0) return [];
  const nameOf = (node: number): string => {
    const connection = resource.connections.find(({ peerNodeId }) => peerNodeId === node);
    return node === resource.nodeId ? host : connection ? peerName(connection) : `node-id ${node}`;
  };
  const names = listed(nodes.map(nameOf));
  return [
    {
      id: 'voters-not-agreed',
      weight: Weight.Note,
      title: `the change of ${names} does not count for quorum yet`,
      meaning:
        `The stored list of voters differs from the configuration of ${host}, for ${names}. ` +
        'A host gets a vote when all connected disks have it in their configuration and are connected to it. ' +
        'It loses the vote when all of them have removed it.',
      data: 'No data are at risk: all hosts count quorum by the stored list until then. A removed host counts as missing, so quorum is lost sooner.',
      steps: [
        {
          where: 'every host',
          first: 'give all hosts the same configuration',
          command: drbdadm('adjust', resource.name),
          effect: 'connects new hosts. A removed host with a disk also needs forget-peer on each other disk',
        },
      ],
    },
  ];
}

function unstoredVote({ facts, host, resource }: Case): readonly Finding[] {
  if (facts?.voteProblem === undefined || (resource.options.quorum ?? 'off') === 'off') return [];
  return [
    {
      id: 'votes-not-stored',
      weight: Weight.Degraded,
      title: 'its vote for quorum is not stored',
      meaning: `${facts.voteProblem}. ${host} stores the newest current UUID and the list of voters there, so that it never helps an older disk to gain quorum.`,
      data: `Nothing is lost. While ${host} cannot store a new vote, it stays disconnected and has no quorum. The other hosts go on if they are a majority.`,
      steps: [
        {
          first: `if the file is damaged, connect the missing hosts: the next vote replaces it. Otherwise make that directory writable on ${host}, with some free space`,
          command: drbdadm('why', resource.name),
          effect: 'shows whether the vote is stored, which the daemon tries every second; changes nothing',
        },
      ],
    },
  ];
}

/** No other disk exists that could come back. */
const replacedNewestDisk = ({ host, resource }: Case, peer: string): Finding => ({
  id: 'blank-disk-waits',
  weight: Weight.Broken,
  title: `its blank disk gives ${peer} no quorum`,
  meaning:
    `The disk of ${host} is blank, and ${peer} has no quorum. The former disk of ${host} may have had writes that ${peer} has missed. ` +
    `Unless the tiebreaker knows that it had none, ${host} refuses to connect.`,
  data: `Nothing is lost while the former disk of ${host} can be put back.`,
  steps: [
    {
      where: peer,
      first: `only if the tiebreaker is running or gone for good, and the former disk of ${host} is lost`,
      command: inTurn(drbdadm('primary', '--force', resource.name), drbdadm('secondary', resource.name)),
      effect: `declares the data of ${peer} the newest; ${host} then connects and is resynced`,
      loses: `all writes that ${peer} has missed`,
    },
  ],
});

/** Requests that the own disk or a connected peer has not answered for a long time. No state of DRBD shows them. */
import { type ConnectionSnapshot } from '../contract/snapshot';
import { DiskState, Role } from '../contract/states';
import { drbdadm, onConnection } from './commands';
import { makeRoomStep } from './disk-space';
import { type Case, type Finding, ofVolume, peerName, type Step, volumeName, Weight } from './finding';
import { durationText } from './quantities';

/** Milliseconds. A disk that is only busy answers sooner. */
const HANGS_AFTER = 10_000;

export interface Wait<What> {
  readonly what: What;
  readonly milliseconds: number;
}

/** By volume. */
export const hangingDisks = ({ facts }: Pick<Case, 'facts'>): readonly Wait<number>[] =>
  (facts?.volumes ?? []).flatMap(({ volume, diskWait = 0 }) =>
    diskWait < HANGS_AFTER ? [] : [{ what: volume, milliseconds: diskWait }],
  );

/** With protocol A a peer may be far behind, as long as the link takes what is written. */
const holdsUpWrites = ({ options, statistics }: ConnectionSnapshot): boolean =>
  options.protocol !== 'A' || statistics?.congested === true;

export const hangingPeers = ({ facts, resource }: Case): readonly Wait<ConnectionSnapshot>[] =>
  (facts?.peerWaits ?? []).flatMap(({ peerNodeId, milliseconds }) => {
    const what = resource.connections.find((one) => one.peerNodeId === peerNodeId);
    return what === undefined || milliseconds < HANGS_AFTER || !holdsUpWrites(what)
      ? []
      : [{ what, milliseconds }];
  });

export const repairStep = ({ host, resource }: Case): Step => ({
  first: `repair the disk of ${host}, which does not answer. The kernel log there may say why`,
  command: drbdadm('why', resource.name),
  effect: 'shows whether it answers again; the requests that wait then complete',
});

/** For the disks that wait because their file system is full. Giving them up would not help if the peers fill up too. */
export const roomSteps = (subject: Case, volumes: readonly number[]): readonly Step[] =>
  subject.resource.devices.flatMap(({ volume, disk: attached }) => {
    const isFull = subject.facts?.volumes.some((one) => one.volume === volume && one.isOutOfRoom === true);
    return isFull === true && attached && volumes.includes(volume)
      ? makeRoomStep(subject, { path: attached.backingDevice })
      : [];
  });

export const detachStep = (subject: Case, volume: number): Step => ({
  command: drbdadm('detach', '--force', volumeName(subject, { volume })),
  effect: 'gives up the disk that hangs; I/O goes on with the UpToDate disk of a peer',
});

export const dropStep = ({ resource }: Case, connection: ConnectionSnapshot): Step => ({
  command: onConnection(resource.name, connection, 'disconnect', '--force'),
  effect: `goes on without ${peerName(connection)}, if quorum and fencing allow that`,
});

/** Connected peers with an UpToDate disk for the volume. */
export const goodPeers = ({ resource }: Case, volume: number): readonly ConnectionSnapshot[] =>
  resource.connections.filter(({ peerDevices }) =>
    peerDevices.some((one) => one.volume === volume && one.info.disk === DiskState.UpToDate),
  );

const sinceOf = ({ at }: Case, milliseconds: number): number | undefined =>
  at === undefined ? undefined : at - milliseconds;

function disk(subject: Case, { what: volume, milliseconds }: Wait<number>): Finding {
  const attached = subject.resource.devices.find((one) => one.volume === volume)?.disk;
  const timeout = attached?.options['disk-timeout'] ?? 0;
  const end =
    timeout === 0
      ? 'No disk-timeout is set, so it waits for ever.'
      : `The disk is given up after ${durationText(timeout / 10)} (disk-timeout).`;
  const silent = hangingPeers(subject).map(({ what }) => what);
  const canDetach = goodPeers(subject, volume).some((peer) => !silent.includes(peer));
  const finding: Finding = {
    id: 'disk-hangs',
    weight: Weight.Broken,
    title: `disk hangs${ofVolume(subject, volume)}`,
    since: sinceOf(subject, milliseconds),
    meaning: `The disk ${attached?.backingDevice ?? 'of this host'} has not completed a request for ${durationText(milliseconds / 1000)}. ${end}`,
    data:
      subject.resource.info.role === Role.Primary
        ? 'Programs that use the device hang.'
        : 'Writes on the Primary hang until it drops this host, and so does a resync.',
    steps: [canDetach ? detachStep(subject, volume) : repairStep(subject)],
  };
  const steps = roomSteps(subject, [volume]);
  const meaning = `The file system that holds ${attached?.backingDevice} is full. Writes wait, and go on by themselves when there is room.`;
  return steps.length === 0
    ? finding
    : { ...finding, title: `disk waits for space${ofVolume(subject, volume)}`, meaning, steps };
}

function peer(subject: Case, { what: connection, milliseconds }: Wait<ConnectionSnapshot>): Finding {
  const name = peerName(connection);
  const { 'ko-count': count = 0, timeout = 0 } = connection.options;
  const end =
    count === 0
      ? 'With ko-count 0 it is never dropped.'
      : `It is dropped after ${durationText((count * timeout) / 10)} (ko-count * timeout).`;
  const hasOwnData = subject.resource.devices.every(({ info }) => info.disk === DiskState.UpToDate);
  return {
    id: 'peer-hangs',
    weight: Weight.Broken,
    title: `I/O waits for ${name}`,
    since: sinceOf(subject, milliseconds),
    meaning: `${name} is connected, but has not completed a request for ${durationText(milliseconds / 1000)}: its disk hangs, or the link is far too slow. ${end}`,
    data: 'Programs that use the device hang.',
    steps: [
      {
        where: name,
        command: drbdadm('why', subject.resource.name),
        effect: 'shows whether its disk hangs; changes nothing',
      },
      ...(hasOwnData && hangingDisks(subject).length === 0 ? [dropStep(subject, connection)] : []),
    ],
  };
}

export const hangingFindings = (subject: Case): readonly Finding[] => [
  ...hangingDisks(subject).map((wait) => disk(subject, wait)),
  ...hangingPeers(subject).map((wait) => peer(subject, wait)),
];

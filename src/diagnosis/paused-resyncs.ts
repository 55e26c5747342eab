/** What a resync waits for. */
import { type PeerDeviceSnapshot } from '../contract/snapshot';
import { DiskState, ReplicationState } from '../contract/states';
import { type Case, peerName, type Step, volumeName } from './finding';
import { drbdadm } from './commands';

export interface Place {
  readonly subject: Case;
  readonly peer: string;
  readonly peerDevice: PeerDeviceSnapshot;
  /** Whether this host gets the data. */
  readonly isTarget: boolean;
}
export interface Pause {
  readonly cause: string;
  readonly steps: readonly Step[];
  /** It goes on by itself, soon. */
  readonly isTurn: boolean;
}

/** From whom this host fetches the volume at present. */
const sourceOf = ({ subject, peerDevice: { volume } }: Place): string | undefined => {
  const source = subject.resource.connections.find(({ peerDevices }) =>
    peerDevices.some((one) => one.volume === volume && one.info.replication === ReplicationState.SyncTarget),
  );
  return source === undefined ? undefined : peerName(source);
};

/** The daemon reports all that has to come first as one flag. */
function whatComesFirst(place: Place): string {
  const { subject, peerDevice, isTarget } = place;
  const device = subject.resource.devices.find(({ volume }) => volume === peerDevice.volume);
  const source = sourceOf(place);
  if (source !== undefined) return `this host resyncs from ${source} first`;
  if (!isTarget && (device?.info.disk ?? DiskState.Diskless) <= DiskState.Inconsistent)
    return 'this host has no consistent data to send yet';
  const minor = device?.disk?.options['resync-after'] ?? -1;
  return `${minor < 0 ? 'another resync' : `the resync of minor ${minor}`} comes first (resync-after)`;
}

/** A peer does not say why it holds a resync up; where nothing else is possible somebody has asked for that. */
function heldByPeer({ subject, peer, peerDevice }: Place): Omit<Pause, 'isTurn'> {
  if (subject.resource.connections.length > 1)
    return {
      cause: `${peer} resyncs from another host first, or 'pause-sync' was run there`,
      steps: [
        {
          where: peer,
          command: drbdadm('why', subject.resource.name),
          effect: 'shows which cause applies; changes nothing',
        },
      ],
    };
  return {
    cause: `'pause-sync' was run on ${peer}, or the resync is suspended there for another reason`,
    steps: [
      {
        where: peer,
        command: drbdadm('resume-sync', volumeName(subject, peerDevice)),
        effect: 'resumes the resync; nothing is lost',
      },
    ],
  };
}

export function pauseOf(place: Place): Pause {
  const { subject, peerDevice } = place;
  const { info } = peerDevice;
  const causes: string[] = [];
  const steps: Step[] = [];
  if (info.resyncSuspUser) {
    causes.push("'pause-sync' was run on this host");
    steps.push({
      command: drbdadm('resume-sync', volumeName(subject, peerDevice)),
      effect: 'resumes the resync; nothing is lost',
    });
  }
  if (info.resyncSuspMaxParallel)
    causes.push('this host already runs as many resyncs as UDRBD_MAX_PARALLEL_RESYNCS allows');
  if (info.resyncSuspDependency) causes.push(whatComesFirst(place));
  else if (info.resyncSuspPeer) {
    // Where this host waits for another resync the peer does so, too, and nobody has to do anything there.
    const held = heldByPeer(place);
    causes.push(held.cause);
    steps.push(...held.steps);
  }
  return {
    cause: causes.join('; ') || 'another resync comes first',
    steps,
    isTurn: !info.resyncSuspUser && info.resyncSuspDependency && sourceOf(place) !== undefined,
  };
}

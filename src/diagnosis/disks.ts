/** This host's own disks. */
import { hostsWithoutConnection } from './configuration-drift';
import { type DeviceRefusal } from '../contract/refusals';
import { type DeviceSnapshot, type PeerDeviceSnapshot } from '../contract/snapshot';
import { ConnectionState, DiskState, ReplicationState, Role } from '../contract/states';
import {
  type Case,
  type Finding,
  askCluster,
  isConnected,
  ofVolume,
  peerName,
  type Step,
  volumeName,
  Weight,
} from './finding';
import { drbdadm, inTurn } from './commands';
import { bytesText } from './disk-space';
import { divergedPeers } from './diverged-data';
import { goodPeers } from './hanging-io';
import { changed, happened, isLater, lastLine, lastRequest, sinceDown, type Wanted } from './history';
import { connectStep } from './not-connected';
import { attachRemedy, deviceRefusalWords, diskRemedy } from './refusal-words';
import { deviceRefusal } from './refusals';
import { ErrorCode } from '../contract/codes';
import { saveNodes } from './save-first';

const peersOf = (subject: Case, volume: number): readonly PeerDeviceSnapshot[] =>
  subject.resource.connections.flatMap(({ peerDevices }) =>
    peerDevices.filter((one) => one.volume === volume),
  );

const hasGoodPeer = (subject: Case, volume: number): boolean => goodPeers(subject, volume).length > 0;

const isFetching = (subject: Case, volume: number): boolean =>
  peersOf(subject, volume).some(
    ({ info: { replication } }) =>
      replication === ReplicationState.SyncTarget ||
      replication === ReplicationState.PausedSyncT ||
      replication === ReplicationState.WFBitMapT ||
      replication === ReplicationState.Behind ||
      replication === ReplicationState.StartingSyncT ||
      replication === ReplicationState.WFSyncUUID,
  );

/** How to reach those who may have the data. */
function connectSteps(subject: Case): readonly Step[] {
  const { name, connections } = subject.resource;
  const diverged = divergedPeers(subject);
  return connections
    .filter((connection) => !isConnected(connection) && !diverged.includes(connection))
    .map((connection) =>
      connection.info.connection === ConnectionState.StandAlone
        ? connectStep(subject, connection)
        : {
            where: peerName(connection),
            command: drbdadm('adjust', name),
            effect: 'connects that host, so that its newer data can be resynced',
          },
    );
}

/** New meta-data end what a disk holds: they are only offered while a connected peer has all of the data. */
function replaceSteps(subject: Case, device: DeviceSnapshot): readonly Step[] {
  if (!hasGoodPeer(subject, device.volume)) return [askCluster(subject)];
  const which = volumeName(subject, device);
  return [
    {
      command: inTurn(drbdadm('create-md', which), drbdadm('attach', which)),
      effect: 'once the disk is replaced: starts a full sync from a peer',
      loses: 'whatever is on the new disk',
    },
  ];
}

function fullDisk(
  subject: Case,
  volume: number,
  refusal: DeviceRefusal,
): Pick<Finding, 'id' | 'title' | 'meaning'> {
  const free = subject.space?.find((one) => one.volume === volume)?.free;
  return {
    id: 'disk-full',
    title: `no space left for the disk${ofVolume(subject, volume)}`,
    meaning: `${deviceRefusalWords(refusal)} The disk itself is not broken.${free === undefined ? '' : ` ${bytesText(free)} are free now.`}`,
  };
}

/** The reply to the last `attach` does not tell this, only the log does. */
function attachFound({ events }: Case, volume: number, what: 'unrelated-data' | 'split-brain'): boolean {
  const last = (wanted: Wanted): ReturnType<typeof lastLine> => lastLine(events, wanted, { volume });
  const line = last(happened(what));
  return (
    isLater(events, line, last(changed('disk', { to: ['Attaching'] }))) &&
    isLater(events, last(changed('disk', { from: 'Negotiating' })), line)
  );
}

function withoutMetaData(subject: Case, device: DeviceSnapshot): Omit<Finding, 'weight'> {
  const of = ofVolume(subject, device.volume);
  const common = {
    id: 'not-attached',
    title: `disk has no meta-data${of}`,
    meaning: `The configured disk${of} has no DRBD meta-data: it is new, or it is the wrong disk.`,
  };
  if (hasGoodPeer(subject, device.volume)) return { ...common, steps: replaceSteps(subject, device) };
  const create: Step = {
    where: `${subject.host}, if the disk is new to DRBD`,
    command: inTurn(
      drbdadm('create-md', volumeName(subject, device)),
      drbdadm('adjust', subject.resource.name),
    ),
    effect: 'writes meta-data, and brings the resource up',
    loses: 'what is at the end of the disk, where the meta-data go',
  };
  return {
    ...common,
    data: 'No connected peer has UpToDate data either. If this resource has had data before, check the path of the disk first.',
    steps: [create, askCluster(subject)],
  };
}

function diskless(subject: Case, device: DeviceSnapshot): Finding {
  const { events, configured } = subject;
  const { volume } = device;
  const of = ofVolume(subject, volume);
  const refusal = deviceRefusal(subject, volume);
  const attach: Step = {
    command: drbdadm('attach', volumeName(subject, device)),
    effect: 'attaches the disk again; only out-of-sync blocks are resynced, from the newer data',
  };
  const common = {
    weight: Weight.Broken,
    since: lastLine(events, changed('disk', { to: ['Diskless', 'Failed'] }), { volume })?.at,
    data: hasGoodPeer(subject, volume)
      ? 'Reads and writes go to a peer with an UpToDate disk; this host has no copy.'
      : 'No connected peer has UpToDate data either: the device cannot be used. This disk may hold the only copy of the last ' +
        'writes: keep it, and do not run create-md on it.',
  } as const;
  const stored = configured?.volumes.find((one) => one.volume === volume)?.stored;
  if (stored === 'v08')
    return {
      ...common,
      id: 'not-attached',
      title: `disk has the meta-data of DRBD 8.4${of}`,
      meaning: `The configured disk${of} has meta-data in the format v08. udrbd needs v09, and converts them only on request.`,
      data: 'The data on the disk are untouched, and the conversion keeps them.',
      steps: [
        {
          command: drbdadm('create-md', volumeName(subject, device)),
          effect: 'converts the meta-data, if you answer yes to "convert to v09?"',
        },
        attach,
      ],
    };
  if (stored === 'no-meta-data') return { ...common, ...withoutMetaData(subject, device) };
  const first = diskRemedy(refusal, subject.host);
  if (refusal?.kind === 'disk-full')
    return {
      ...common,
      ...fullDisk(subject, volume, refusal),
      steps: [{ ...attach, ...(first && { first }) }],
    };
  if (refusal !== undefined && first !== undefined)
    return {
      ...common,
      id: 'disk-failed',
      title: `disk failed${of}`,
      meaning: deviceRefusalWords(refusal),
      steps: [
        { ...attach, effect: `if the disk is good after all, as after a loose cable: ${attach.effect}` },
        ...replaceSteps(subject, device),
      ],
    };
  if (refusal?.kind === 'attach-refused')
    return { ...common, id: 'not-attached', ...attachRefused(subject, device, refusal, attach) };
  return { ...common, ...detached(subject, volume, attach) };
}

function attachRefused(
  subject: Case,
  device: DeviceSnapshot,
  refusal: Extract<DeviceRefusal, { kind: 'attach-refused' }>,
  attach: Step,
): Pick<Finding, 'title' | 'meaning' | 'steps'> {
  const { volume } = device;
  const of = ofVolume(subject, volume);
  if (attachFound(subject, volume, 'unrelated-data'))
    return {
      title: `disk has unrelated data${of}`,
      meaning: `The disk${of} could not be attached: its UUIDs have no common history with those of the peers. It may be the disk of another resource.`,
      steps: [{ ...attach, first: 'correct the disk in the configuration' }, askCluster(subject)],
    };
  if (attachFound(subject, volume, 'split-brain'))
    return {
      title: `disk is in a split brain${of}`,
      meaning: `The disk${of} could not be attached: it and a peer's disk were both written to while they were apart.`,
      steps: [
        {
          first:
            "decide that the peer's data are to be kept, and copy the backing disk if you may need its changes",
          command: drbdadm('attach', '--discard-my-data', volumeName(subject, device)),
          effect: 'attaches the disk, and resyncs it from the peer',
          loses: 'the writes that only this disk has',
        },
        askCluster(subject),
      ],
    };
  const remedy = attachRemedy(refusal, subject.host);
  const needsDemotion =
    refusal.code === ErrorCode.DataNotCurrent && subject.resource.info.role === Role.Primary;
  return {
    title: `disk not attached${of}`,
    meaning: deviceRefusalWords(refusal),
    steps: needsDemotion
      ? [...connectSteps(subject), askCluster(subject)]
      : [
          {
            ...attach,
            ...(remedy && { first: remedy }),
            effect: `once the cause is fixed: ${attach.effect}`,
          },
        ],
  };
}

function detached(subject: Case, volume: number, attach: Step): Finding {
  const of = ofVolume(subject, volume);
  const common = { id: 'detached', weight: Weight.Degraded, title: `no disk${of}` };
  if (subject.configured?.volumes.find((one) => one.volume === volume)?.stored === 'unreadable')
    return {
      ...common,
      meaning: `The configured disk${of} cannot be read: it is missing, broken or in use, or its path is wrong.`,
      steps: [{ ...attach, first: 'repair the disk, or correct its path in the configuration' }],
    };
  return {
    ...common,
    meaning:
      lastRequest(sinceDown(subject.events), ['detach'], true) === undefined
        ? `No disk is attached here${of}. If 'attach' fails, it names the cause.`
        : `'detach' was run on this host${of}.`,
    steps: [attach],
  };
}

function outdated(subject: Case, device: DeviceSnapshot): Finding {
  const { volume } = device;
  return {
    id: 'outdated',
    weight: Weight.Broken,
    title: `data is outdated${ofVolume(subject, volume)}`,
    since: lastLine(subject.events, changed('disk', { to: ['Outdated'] }), { volume })?.at,
    meaning: `The disk${ofVolume(subject, volume)} is Outdated: it is consistent, and a peer has, or may have, newer data.`,
    data: 'This host cannot become Primary with it. The disk is resynced once a peer with the newer data is connected.',
    steps: [...connectSteps(subject), askCluster(subject)],
  };
}

const firstSourceSteps = (subject: Case, name: string, volume: number): readonly Step[] => [
  {
    where: 'any host, if all disks are empty',
    command: drbdadm('new-current-uuid', '--clear-bitmap', `${name}/${volume}`),
    effect: 'declares all disks UpToDate, and skips the initial sync',
  },
  {
    where: 'the host with the data to keep, if a disk is not empty',
    command: drbdadm('primary', '--force', name),
    effect: 'overwrites the disks of all other hosts with its data',
    loses: 'whatever is on the disks of the other hosts',
    ...saveNodes(subject, 'here', ...subject.resource.connections),
  },
];

function inconsistent(subject: Case, device: DeviceSnapshot): Finding {
  const { name } = subject.resource;
  const { volume } = device;
  const peers = peersOf(subject, volume);
  const since = lastLine(subject.events, changed('disk', { to: ['Inconsistent'] }), { volume })?.at;
  const disks = peers.filter(({ info }) => info.intentionalDiskless !== true);
  const areAllHere =
    disks.every(({ info }) => info.disk === DiskState.Inconsistent) &&
    hostsWithoutConnection(subject).length === 0;
  const refusal = deviceRefusal(subject, volume);
  const first = diskRemedy(refusal, subject.host);
  if (refusal !== undefined && first !== undefined)
    return {
      id: 'disk-failed',
      title: `disk failed${ofVolume(subject, volume)}`,
      meaning: deviceRefusalWords(refusal),
      ...(refusal.kind === 'disk-full' && fullDisk(subject, volume, refusal)),
      weight: Weight.Broken,
      since,
      data: 'The disk stays attached (on-io-error pass_on), and is Inconsistent until it is resynced.',
      steps: [{ first, ...askCluster(subject) }],
    };
  const isFresh =
    !hasGoodPeer(subject, volume) && /^0{15}[0-9A-F]$/.test(device.statistics?.currentUuid ?? '');
  if (isFresh)
    return {
      id: 'new-disk',
      weight: Weight.Broken,
      title: `new: no initial sync yet${ofVolume(subject, volume)}`,
      since,
      meaning: areAllHere
        ? `The meta-data is new (create-md), and no host has been chosen as the source of the initial sync${ofVolume(subject, volume)}.`
        : `The meta-data is new (create-md)${ofVolume(subject, volume)}. Whether a host that is not connected has data is unknown.`,
      data: 'The device cannot be used until a disk is UpToDate.',
      steps: areAllHere
        ? firstSourceSteps(subject, name, volume)
        : [...connectSteps(subject), askCluster(subject)],
    };
  return {
    id: 'inconsistent',
    weight: Weight.Broken,
    title: `data is Inconsistent${ofVolume(subject, volume)}`,
    since,
    meaning: `A resync to this host was interrupted or has not begun: its disk is Inconsistent${ofVolume(subject, volume)}.`,
    data: hasGoodPeer(subject, volume)
      ? 'Reads go to a peer with UpToDate data. Without that peer, this host cannot use the device.'
      : 'The device cannot be used until a peer with UpToDate data is connected.',
    steps: [...connectSteps(subject), askCluster(subject)],
  };
}

function consistent(subject: Case, device: DeviceSnapshot): Finding {
  const { volume } = device;
  return {
    id: 'consistent',
    weight: Weight.Degraded,
    title: `data is Consistent, may be outdated${ofVolume(subject, volume)}`,
    since: lastLine(subject.events, changed('disk', { to: ['Consistent'] }), { volume })?.at,
    meaning: `The disk is Consistent${ofVolume(subject, volume)}. Whether a peer has newer data is unknown until the peers connect.`,
    steps: [...connectSteps(subject), askCluster(subject)],
  };
}

function examine(subject: Case, device: DeviceSnapshot): readonly Finding[] {
  const { disk, intentionalDiskless } = device.info;
  // 'adjust' detaches with --diskless before it attaches another disk, and that may fail.
  const isConfigured = subject.configured?.volumes.find(({ volume }) => volume === device.volume)?.hasDisk;
  switch (disk) {
    case DiskState.Diskless:
      return intentionalDiskless === true && isConfigured !== true ? [] : [diskless(subject, device)];
    case DiskState.Failed:
      return [diskless(subject, device)];
    case DiskState.Outdated:
      return isFetching(subject, device.volume) ? [] : [outdated(subject, device)];
    case DiskState.Inconsistent:
      return isFetching(subject, device.volume) ? [] : [inconsistent(subject, device)];
    case DiskState.Consistent:
      return [consistent(subject, device)];
    default:
      return [];
  }
}

export const diskFindings = (subject: Case): readonly Finding[] =>
  subject.resource.devices.flatMap((device) => examine(subject, device));

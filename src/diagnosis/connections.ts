/** Peers that are not connected, and why. */
import { type ConnectionSnapshot } from '../contract/snapshot';
import { DiskState } from '../contract/states';
import { drbdadm } from './commands';
import { divergedPeers } from './diverged-data';
import { type Case, type Finding, isConnected, peerName, Weight } from './finding';
import { notConnected } from './not-connected';
import { withDiscard } from './pending-discard';

const badPeerDisks: ReadonlyMap<number, string> = new Map([
  [DiskState.Diskless, 'has no disk'],
  [DiskState.Failed, 'has a disk that failed'],
  [DiskState.Outdated, 'has old data'],
  [DiskState.Inconsistent, 'has an Inconsistent disk'],
]);

/** Connected, and of no use as a copy. */
function withoutGoodDisk(subject: Case, connection: ConnectionSnapshot): readonly Finding[] {
  const peer = peerName(connection);
  return connection.peerDevices.flatMap(({ volume, info, statistics }) => {
    const words = badPeerDisks.get(info.disk);
    const isClient = info.disk === DiskState.Diskless && info.intentionalDiskless === true;
    if (words === undefined || isClient || (statistics?.rsTotal ?? 0) > 0) return [];
    // Where neither disk is whole the own one is what to begin with.
    const own = subject.resource.devices.find((device) => device.volume === volume)?.info.disk;
    if (own === DiskState.Inconsistent && info.disk === own) return [];
    const which = subject.resource.devices.length === 1 ? '' : ` for volume ${volume}`;
    return [
      {
        id: 'peer-disk',
        weight: Weight.Degraded,
        title: `${peer} ${words}`,
        meaning: `${peer} is connected and ${words}${which}.`,
        data: `Writes are stored on one disk fewer. ${peer} cannot take over with its own disk.`,
        steps: [
          {
            where: peer,
            command: drbdadm('why', subject.resource.name),
            effect: 'says what happened to its disk, and what to do',
          },
        ],
      },
    ];
  });
}

export function connectionFindings(subject: Case): readonly Finding[] {
  const diverged = divergedPeers(subject);
  return subject.resource.connections
    .filter((connection) => !diverged.includes(connection))
    .flatMap((one) =>
      isConnected(one)
        ? withoutGoodDisk(subject, one)
        : withDiscard(subject, [one], notConnected(subject, one)),
    );
}

/** What block devices read from the engine's state. */
import { type BlockDeviceFacts, type MissingBlockDevice, type ResourceFacts } from '../../contract/refusals';
import { DiskState, Role } from '../../contract/states';
import { type Host } from '../../engine/host';
import { type Device, type Resource } from '../../engine/model/objects';
import { ioSizesOf } from '../disk/disk-geometry';
import { type DeviceFacts } from './served-device';

const hasData = ({ now, peerDevices }: Device): boolean =>
  now.disk === DiskState.UpToDate || peerDevices.some((peer) => peer.now.pdsk === DiskState.UpToDate);

/** Why an open for writing would be refused (engine.md 8.2). Undefined if only a peer could still object. */
function writeObstacle({ now, options, connections, devices }: Resource): string | undefined {
  if (now.failIo) return 'it was demoted by force and fails all I/O until every opener has closed it';
  if (now.role === Role.Primary) return undefined;
  const rival = connections.find(
    (peer) => peer.now.peerRole === Role.Primary && !peer.options.allowTwoPrimaries,
  );
  if (rival !== undefined) return `${rival.name || `node ${rival.peerNodeId}`} is Primary`;
  if (!options.autoPromote) return 'it is Secondary and auto-promote is off';
  if (!devices.every(hasData)) return 'it has no access to UpToDate data';
  return devices.every((device) => device.now.haveQuorum) ? undefined : 'it has no quorum';
}

function suspensionOf({ now, connections }: Resource): ReturnType<DeviceFacts['suspension']> {
  if (now.suspUser && now.role === Role.Primary) return 'primary-by-user';
  const isFenced = connections.some((peer) => peer.now.suspFencing);
  return now.suspUser || now.suspNoData || now.suspQuorum || isFenced ? 'other' : undefined;
}

/** The engine's facts for `drbdadm why`, with those of the block devices. */
export function withBlockDevices(
  host: Host,
  resources: readonly ResourceFacts[],
  devices: { facts(minor: number): BlockDeviceFacts | undefined } | undefined,
  missing: (minor: number) => MissingBlockDevice | undefined,
): ResourceFacts[] {
  return resources.map((resource) => ({
    ...resource,
    volumes: resource.volumes.map((facts) => {
      const device = host.resources.get(resource.name)?.volume(facts.volume);
      const blockDevice = device && devices?.facts(device.minor);
      const missingBlockDevice = device && missing(device.minor);
      if (missingBlockDevice !== undefined) return { ...facts, missingBlockDevice };
      return blockDevice === undefined ? facts : { ...facts, blockDevice };
    }),
  }));
}

export function factsOf(host: () => Host): DeviceFacts {
  const device = (minor: number): Device | undefined => host().minors.get(minor);
  return {
    backing: (minor) => device(minor)?.backing?.dataDisk.path ?? '',
    disks: (minor) => {
      const backing = device(minor)?.backing;
      return backing === undefined ? [] : [backing.dataDisk.path, backing.metaDisk.path];
    },
    canDiscard: (minor, kind) => {
      const disk = device(minor)?.backing?.dataDisk.port;
      // A loop device's discards arrive as zeroing.
      return (
        disk === undefined || (disk.canDiscard && (kind === 'discard' || disk.zeroingFillsPool !== true))
      );
    },
    ioSizes: (minor) => ioSizesOf(device(minor)?.backing?.dataDisk.port),
    openCount: (minor) => device(minor)?.openCount ?? 0,
    resyncedSectors: (minor) => device(minor)?.io.resyncWrittenSectors ?? 0,
    suspension: (minor) => {
      const resource = device(minor)?.resource;
      return resource && suspensionOf(resource);
    },
    obstacle: (minor) => {
      const resource = device(minor)?.resource;
      return resource && writeObstacle(resource);
    },
  };
}

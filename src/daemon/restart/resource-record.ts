/** A resource as one daemon describes it to the next, and the requests that set it up again. */
import { type ControlRequest } from '../../control/contract/requests';
import { type ConnectionSnapshot, type ResourceSnapshot } from '../../control/contract/snapshot';
import { ConnectionState, DiskState, Role } from '../../control/contract/states';
import { type Host } from '../../engine/host';
import { type Resource } from '../../engine/objects';
import { type PathNamespaces } from '../namespaces/path-namespaces';

/** Of what daemons pass on. A release that changes it still has to read the older ones. */
export const RECORD_FORMAT = 1;

export interface ResourceRecord {
  readonly snapshot: ResourceSnapshot;
  /** Primary by command, not by an open. */
  readonly explicitPrimary: boolean;
}

export function recordOf(host: Host, name: string): ResourceRecord | undefined {
  const [snapshot] = host.snapshots(name);
  return snapshot && { snapshot, explicitPrimary: host.resources.get(name)?.explicitPrimary === true };
}

/** Why its record would not be enough to set it up again. `stackedOn`: paths of disks that are devices of this host. */
export function whyNotRestorable(
  resource: Resource | undefined,
  stackedOn: ReadonlySet<string>,
  namespaces: PathNamespaces,
): string | undefined {
  const { devices = [], connections = [] } = resource ?? {};
  const disks = devices.flatMap(({ backing }) => (backing ? [backing.dataDisk, backing.metaDisk] : []));
  if (disks.some(({ path }) => stackedOn.has(path))) return 'it is stacked on another resource';
  const isElsewhere = connections.some(({ paths }) =>
    paths.some(({ local }) => namespaces.namespaceOf(local)),
  );
  return isElsewhere ? 'it has a path in another network namespace' : undefined;
}

/** Somebody relies on its data being what they were. */
export const isInUse = ({ info, devices }: ResourceSnapshot): boolean =>
  info.role === Role.Primary || devices.some((device) => device.info.open === true);

/** Why its users could not go on with another daemon; undefined if they could. */
export function whyNotResumable({ info, devices, connections }: ResourceSnapshot): string | undefined {
  if (info.failIo) return 'it was demoted by force and is still open';
  // Only a disk's UUIDs tell afterwards whether a peer has written.
  if (devices.some((device) => device.info.disk !== DiskState.UpToDate))
    return 'it is in use without an UpToDate local disk';
  return connections.some((peer) => peer.info.role === Role.Primary) ? 'a peer is Primary, too' : undefined;
}

function peerRequests(resource: string, connection: ConnectionSnapshot): ControlRequest[] {
  const { peerNodeId, name, options, paths, peerDevices } = connection;
  const peer = { resource, peerNodeId };
  return [
    { command: 'new-peer', ...peer, options: { ...options, ...(name !== '' && { _name: name }) } },
    ...paths.map(({ local, remote }) => ({ command: 'new-path', ...peer, local, remote }) as const),
    ...peerDevices.flatMap(({ volume, options: given, info }): ControlRequest[] => [
      { command: 'peer-device-options', ...peer, volume, options: given, setDefaults: false },
      ...(info.resyncSuspUser ? [{ command: 'pause-sync', ...peer, volume } as const] : []),
    ]),
  ];
}

/** Objects first, disks afterwards: `resync-after` names a minor of another resource. */
export function objectRequests(snapshot: ResourceSnapshot): readonly ControlRequest[] {
  const { name: resource, nodeId, options, devices, connections } = snapshot;
  return [
    { command: 'new-resource', resource, nodeId, options },
    ...devices.map(
      ({ minor, volume, options: given }) =>
        ({ command: 'new-minor', resource, minor, volume, options: given }) as const,
    ),
    ...connections.flatMap((connection) => peerRequests(resource, connection)),
  ];
}
export const diskRequests = ({ devices, info }: ResourceSnapshot): readonly ControlRequest[] =>
  devices.flatMap(({ minor, disk }): ControlRequest[] => [
    ...(disk === undefined ? [] : [{ command: 'attach', minor, ...disk } as const]),
    ...(info.suspUser ? [{ command: 'suspend-io', minor } as const] : []),
  ]);

export const connectRequests = ({
  name: resource,
  connections,
}: ResourceSnapshot): readonly ControlRequest[] =>
  connections
    .filter(({ info }) => info.connection > ConnectionState.Disconnecting)
    .map(({ peerNodeId }) => ({
      command: 'connect',
      resource,
      peerNodeId,
      tentative: false,
      discardMyData: false,
    }));

/** The requests that drbdadm sends. They are for volume 0; `forVolume` makes them for another one. */
import { type ControlRequest } from '../../contract/requests';
import { MetaIndex } from '../../contract/states';
import { type DiskOptions, type ResourceOptions } from '../../options/option-values';

export const resourceName = 'r0';
const [resource, minor, volume] = [resourceName, 0, 0];

export const diskPath = (number = 0): string => `/dev/sd${String.fromCharCode(97 + number)}`;

/** A volume's minor is its number. */
export function forVolume(request: ControlRequest, number: number): ControlRequest {
  return {
    ...request,
    ...('minor' in request && { minor: number }),
    ...('volume' in request && { volume: number }),
    ...('backingDevice' in request && { backingDevice: diskPath(number), metaDevice: diskPath(number) }),
  };
}

interface Peer {
  readonly nodeId: number;
}

export const toPeer = ({ nodeId }: Peer) => ({ resource, peerNodeId: nodeId });

export function attachRequest(options: DiskOptions): ControlRequest {
  const places = { backingDevice: diskPath(), metaDevice: diskPath(), metaIndex: MetaIndex.FlexInternal };
  return { command: 'attach', minor, ...places, options };
}

export function connectRequest(peer: Peer, discardMyData = false): ControlRequest {
  return { command: 'connect', ...toPeer(peer), tentative: false, discardMyData };
}

export function disconnectRequest(peer: Peer, force = false): ControlRequest {
  return { command: 'disconnect', ...toPeer(peer), force };
}

export function roleRequest(role: 'primary' | 'secondary', force = false): ControlRequest {
  return { command: role, resource, force };
}

export function detachRequest(force = false): ControlRequest {
  return { command: 'detach', minor, force, diskless: false };
}

export function resourceOptionsRequest(options: ResourceOptions): ControlRequest {
  return { command: 'resource-options', resource, options, setDefaults: false };
}

export function deviceRequest(
  command: 'suspend-io' | 'resume-io' | 'invalidate' | 'outdate',
): ControlRequest {
  // The harder case: the next operation meets writes that the peers have not stored yet.
  return command === 'suspend-io' ? { command, minor, flushToPeers: false } : { command, minor };
}

export function peerDeviceRequest(
  command: 'pause-sync' | 'resume-sync' | 'verify' | 'invalidate-remote',
  peer: Peer,
): ControlRequest {
  return { command, ...toPeer(peer), volume };
}

export const downRequest: ControlRequest = { command: 'down', resource };

export const clearBitmapRequest: ControlRequest = {
  command: 'new-current-uuid',
  minor,
  clearBitmap: true,
  forceResync: false,
};

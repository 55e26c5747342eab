/** The entry point of control requests: one function per command. */
import { type ControlReply, type ControlRequest } from '../../control/contract/requests';
import {
  type Connection,
  type Device,
  type HostState,
  type PeerDevice,
  type Resource,
} from '../model/objects';
import { refreshDerivedState } from '../state/transaction';
import { type Answer, findMinor, findPeer, findPeerDevice, findResource } from './answer';
import { attach } from './attach';
import { connectWhenAlone } from './connect';
import {
  changeDiskOptions,
  deleteMinor,
  detachMinor,
  invalidate,
  newMinor,
  outdate,
  resumeIo,
} from './minor-requests';
import { newCurrentUuidRequest } from './new-current-uuid-request';
import {
  changePeerDeviceOptions,
  getTimeoutType,
  invalidateRemote,
  pauseOrResumeSync,
  verify,
} from './peer-device-requests';
import { changeNetOptions, changePath, forgetPeer, newPeer, removePeer } from './peer-requests';
import { resize } from './resize-request';
import {
  changeResourceOptions,
  deleteResource,
  down,
  newResource,
  renameResource,
  setRoleRequest,
} from './resource-requests';
import { afterAttach, whenStored } from './stored-result';
import { suspendIo } from './suspend-io';

/** `answer` is called exactly once, possibly much later. */
export function handleRequest(host: HostState, request: ControlRequest, answer: Answer): void {
  dispatch(host, request, (reply) => {
    const resource =
      CHANGES_INPUTS.has(request.command) && 'resource' in request
        ? host.resources.get(request.resource)
        : undefined;
    if (resource !== undefined) refreshDerivedState(resource, request.command);
    answer(reply);
  });
}

/** Commands that change inputs of quorum. Not new-peer: only the peer-device-options that follow say whether that node has a vote. */
const CHANGES_INPUTS: ReadonlySet<ControlRequest['command']> = new Set([
  'del-peer',
  'forget-peer',
  'net-options',
  'peer-device-options',
]);

const storing =
  <R>(handle: (device: Device, request: R, answer: Answer) => void): typeof handle =>
  (device, request, answer) =>
    afterAttach(device, answer, () => handle(device, request, whenStored([device], answer)));

function dispatch(host: HostState, request: ControlRequest, answer: Answer): void {
  const on = <R, T extends Resource | Device | Connection | PeerDevice>(
    find: (host: HostState, request: R) => T | ControlReply,
    given: R,
    handle: (object: T, request: R, answer: Answer) => void,
  ): void => {
    const found = find(host, given);
    if ('code' in found) answer(found);
    else handle(found, given, answer);
  };
  switch (request.command) {
    case 'new-resource':
      return newResource(host, request, answer);
    case 'resource-options':
      return on(findResource, request, changeResourceOptions);
    case 'rename-resource':
      return on(findResource, request, renameResource);
    case 'del-resource':
      return on(findResource, request, deleteResource);
    case 'down':
      return on(findResource, request, down);
    case 'primary':
    case 'secondary':
      return on(findResource, request, setRoleRequest);
    case 'new-minor':
      return on(findResource, request, newMinor);
    case 'del-minor':
      return on(findMinor, request, deleteMinor);
    case 'attach':
      return on(findMinor, request, attach);
    case 'disk-options':
      return on(findMinor, request, changeDiskOptions);
    case 'detach':
      return on(findMinor, request, detachMinor);
    case 'resize':
      return on(findMinor, request, storing(resize));
    case 'new-current-uuid':
      return on(findMinor, request, (device) =>
        afterAttach(device, answer, () => newCurrentUuidRequest(device, request, answer)),
      );
    case 'invalidate':
      return on(findMinor, request, storing(invalidate));
    case 'suspend-io':
      return on(findMinor, request, suspendIo);
    case 'resume-io':
      return on(findMinor, request, resumeIo);
    case 'outdate':
      return on(findMinor, request, storing(outdate));
    case 'new-peer':
      return on(findResource, request, newPeer);
    case 'net-options':
      return on(findPeer, request, changeNetOptions);
    case 'del-peer':
    case 'disconnect':
      return on(findPeer, request, removePeer);
    case 'new-path':
    case 'del-path':
      return on(findPeer, request, changePath);
    case 'connect':
      return on(findPeer, request, connectWhenAlone);
    case 'forget-peer':
      return on(findResource, request, forgetPeer);
    case 'peer-device-options':
      return on(findPeerDevice, request, changePeerDeviceOptions);
    case 'invalidate-remote':
      return on(findPeerDevice, request, invalidateRemote);
    case 'pause-sync':
    case 'resume-sync':
      return on(findPeerDevice, request, pauseOrResumeSync);
    case 'verify':
      return on(findPeerDevice, request, verify);
    case 'get-timeout-type':
      return on(findPeerDevice, request, getTimeoutType);
  }
}

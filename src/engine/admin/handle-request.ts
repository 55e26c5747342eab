/** The entry point of control requests: one function per command. */
import { type ControlRequest } from '../../control/contract/requests';
import { type Device, type HostState } from '../model/objects';
import { refreshDerivedState } from '../state/transaction';
import { type Answer, onMinor, onPeer, onPeerDevice, onResource } from './answer';
import { attach } from './attach';
import { connectWhenAlone } from './connect-when-alone';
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
  switch (request.command) {
    case 'new-resource':
      return newResource(host, request, answer);
    case 'resource-options':
      return onResource(host, request, answer, changeResourceOptions);
    case 'rename-resource':
      return onResource(host, request, answer, renameResource);
    case 'del-resource':
      return onResource(host, request, answer, deleteResource);
    case 'down':
      return onResource(host, request, answer, down);
    case 'primary':
    case 'secondary':
      return onResource(host, request, answer, setRoleRequest);
    case 'new-minor':
      return onResource(host, request, answer, newMinor);
    case 'del-minor':
      return onMinor(host, request, answer, deleteMinor);
    case 'attach':
      return onMinor(host, request, answer, attach);
    case 'disk-options':
      return onMinor(host, request, answer, changeDiskOptions);
    case 'detach':
      return onMinor(host, request, answer, detachMinor);
    case 'resize':
      return onMinor(host, request, answer, storing(resize));
    case 'new-current-uuid':
      return onMinor(host, request, answer, (device) =>
        afterAttach(device, answer, () => newCurrentUuidRequest(device, request, answer)),
      );
    case 'invalidate':
      return onMinor(host, request, answer, storing(invalidate));
    case 'suspend-io':
      return onMinor(host, request, answer, suspendIo);
    case 'resume-io':
      return onMinor(host, request, answer, resumeIo);
    case 'outdate':
      return onMinor(host, request, answer, storing(outdate));
    case 'new-peer':
      return onResource(host, request, answer, newPeer);
    case 'net-options':
      return onPeer(host, request, answer, changeNetOptions);
    case 'del-peer':
    case 'disconnect':
      return onPeer(host, request, answer, removePeer);
    case 'new-path':
    case 'del-path':
      return onPeer(host, request, answer, changePath);
    case 'connect':
      return onPeer(host, request, answer, connectWhenAlone);
    case 'forget-peer':
      return onResource(host, request, answer, forgetPeer);
    case 'peer-device-options':
      return onPeerDevice(host, request, answer, changePeerDeviceOptions);
    case 'invalidate-remote':
      return onPeerDevice(host, request, answer, invalidateRemote);
    case 'pause-sync':
    case 'resume-sync':
      return onPeerDevice(host, request, answer, pauseOrResumeSync);
    case 'verify':
      return onPeerDevice(host, request, answer, verify);
    case 'get-timeout-type':
      return onPeerDevice(host, request, answer, getTimeoutType);
  }
}

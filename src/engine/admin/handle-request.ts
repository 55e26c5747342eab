/** The entry point of control requests: one function per command. */
import { type ControlReply, type ControlRequest } from '../../contract/requests';
import { type LoggedObject } from '../model/object-log';
import { type Device, type HostState } from '../model/objects';
import { refreshDerivedState } from '../state/transaction';
import { type Answer, findMinor, findPeer, findPeerDevice, findResource } from './answer';
import { attach } from './attach';
import { flushBookmark, showBookmark, startBookmark, stopBookmark } from './bookmark-requests';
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
import { reviewMembership } from '../uuid/change-membership';

/** `answer` is called exactly once, possibly much later. */
export function handleRequest(host: HostState, request: ControlRequest, answer: Answer): void {
  const resource =
    'resource' in request ? host.resources.get(request.resource) : host.minors.get(request.minor)?.resource;
  if (resource === undefined) return dispatch(request.command, host, request, answer);
  const once: Answer = (reply) => {
    if (resource.openAnswers.delete(once)) answer(reply);
  };
  resource.openAnswers.add(once);
  resource.scheduler.contain(() => dispatch(request.command, host, request, once));
}

/** For commands that change inputs of quorum. Not new-peer: only the peer-device-options that follow say whether that node has a vote. */
function recounting<R extends ControlRequest & { readonly resource: string }>(handle: Handler<HostState, R>) {
  return (host: HostState, request: R, answer: Answer): void =>
    handle(host, request, (reply) => {
      const resource = host.resources.get(request.resource);
      if (resource) refreshDerivedState(resource, request.command);
      resource?.devices.forEach(reviewMembership);
      answer(reply);
    });
}

const storing =
  <R>(handle: Handler<Device, R>): Handler<Device, R> =>
  (device, request, answer) =>
    afterAttach(device, answer, () => handle(device, request, whenStored([device], answer)));

type Command = ControlRequest['command'];
type Handler<On, R> = (on: On, request: R, answer: Answer) => void;
type RequestOf = { [C in Command]: ControlRequest & { readonly command: C } };

/** Looks up the object that the request names, and refuses the request if there is none. */
const on =
  <T extends LoggedObject, R>(
    find: (host: HostState, request: NoInfer<R>) => T | ControlReply,
    handle: Handler<T, R>,
  ): Handler<HostState, R> =>
  (host, request, answer) => {
    const found = find(host, request);
    if ('code' in found) answer(found);
    else handle(found, request, answer);
  };

const HANDLERS: { readonly [C in Command]: Handler<HostState, RequestOf[C]> } = {
  'new-resource': newResource,
  'resource-options': on(findResource, changeResourceOptions),
  'rename-resource': on(findResource, renameResource),
  'del-resource': on(findResource, deleteResource),
  down: on(findResource, down),
  primary: on(findResource, setRoleRequest),
  secondary: on(findResource, setRoleRequest),
  'new-minor': on(findResource, newMinor),
  'del-minor': on(findMinor, deleteMinor),
  attach: on(findMinor, attach),
  'disk-options': on(findMinor, changeDiskOptions),
  detach: on(findMinor, detachMinor),
  resize: on(findMinor, storing(resize)),
  'new-current-uuid': on(findMinor, (device, request, answer) =>
    afterAttach(device, answer, () => newCurrentUuidRequest(device, request, answer)),
  ),
  invalidate: on(findMinor, storing(invalidate)),
  'suspend-io': on(findMinor, suspendIo),
  'resume-io': on(findMinor, resumeIo),
  'cbt-flush': on(findMinor, flushBookmark),
  'cbt-start': on(findMinor, startBookmark),
  'cbt-stop': on(findMinor, stopBookmark),
  'cbt-status': on(findMinor, showBookmark),
  outdate: on(findMinor, storing(outdate)),
  'new-peer': on(findResource, newPeer),
  'net-options': recounting(on(findPeer, changeNetOptions)),
  'del-peer': recounting(on(findPeer, removePeer)),
  disconnect: on(findPeer, removePeer),
  'new-path': on(findPeer, changePath),
  'del-path': on(findPeer, changePath),
  connect: on(findPeer, connectWhenAlone),
  'forget-peer': recounting(on(findResource, forgetPeer)),
  'peer-device-options': recounting(on(findPeerDevice, changePeerDeviceOptions)),
  'invalidate-remote': on(findPeerDevice, (peer, request, answer) =>
    afterAttach(peer.device, answer, () => invalidateRemote(peer, request, answer)),
  ),
  'pause-sync': on(findPeerDevice, pauseOrResumeSync),
  'resume-sync': on(findPeerDevice, pauseOrResumeSync),
  verify: on(findPeerDevice, verify),
  'get-timeout-type': on(findPeerDevice, getTimeoutType),
};

const dispatch = <C extends Command>(command: C, host: HostState, request: RequestOf[C], answer: Answer) =>
  HANDLERS[command](host, request, answer);

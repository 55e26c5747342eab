/** Answers to control requests and the look-ups that refuse unknown objects (engine.md 2.8). */
import { ErrorCode } from '../../control/contract/codes';
import { type ControlReply } from '../../control/contract/requests';
import {
  type Connection,
  type Device,
  type HostState,
  type PeerDevice,
  type Resource,
} from '../model/objects';
import { MAX_NODES } from '../node-mask';

export type Answer = (reply: ControlReply) => void;

export const OK: ControlReply = { code: ErrorCode.NoError, infoTexts: [] };
export const refuse = (code: number, ...infoTexts: string[]): ControlReply => ({ code, infoTexts });

export interface Refusal {
  readonly code: number;
  readonly info?: string | undefined;
}

export const refuseWith = ({ code, info }: Refusal): ControlReply =>
  info === undefined ? refuse(code) : refuse(code, info);

type Handler<On, Request> = (on: On, request: Request, answer: Answer) => void;
type ForPeer = { readonly resource: string; readonly peerNodeId: number };

export function onResource<R extends { readonly resource: string }>(
  host: HostState,
  request: R,
  answer: Answer,
  handle: Handler<Resource, R>,
): void {
  const resource = host.resources.get(request.resource);
  if (resource === undefined) answer(refuse(ErrorCode.ResourceNotKnown, 'unknown resource'));
  else handle(resource, request, answer);
}

export function onMinor<R extends { readonly minor: number }>(
  host: HostState,
  request: R,
  answer: Answer,
  handle: Handler<Device, R>,
): void {
  const device = host.minors.get(request.minor);
  if (device === undefined) answer(refuse(ErrorCode.MinorInvalid, 'unknown minor'));
  else handle(device, request, answer);
}

export function peerNodeIdRefusal({ nodeId }: Resource, peerNodeId: number): ControlReply | undefined {
  if (peerNodeId < 0 || peerNodeId >= MAX_NODES)
    return refuse(ErrorCode.InvalidRequest, 'peer node id out of range');
  return peerNodeId === nodeId
    ? refuse(ErrorCode.InvalidRequest, 'peer node id cannot be my own node id')
    : undefined;
}

export function onPeer<R extends ForPeer>(
  host: HostState,
  request: R,
  answer: Answer,
  handle: Handler<Connection, R>,
): void {
  onResource(host, request, answer, (resource) => {
    const connection = resource.connectionTo(request.peerNodeId);
    if (connection !== undefined) return handle(connection, request, answer);
    answer(
      peerNodeIdRefusal(resource, request.peerNodeId) ??
        refuse(ErrorCode.InvalidRequest, 'unknown connection'),
    );
  });
}

export function onPeerDevice<R extends ForPeer & { readonly volume: number }>(
  host: HostState,
  request: R,
  answer: Answer,
  handle: Handler<PeerDevice, R>,
): void {
  onPeer(host, request, answer, (connection) => {
    const peerDevice = connection.peerDevice(request.volume);
    if (peerDevice === undefined) answer(refuse(ErrorCode.InvalidRequest, 'unknown volume'));
    else handle(peerDevice, request, answer);
  });
}

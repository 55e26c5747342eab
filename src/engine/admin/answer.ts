/** Answers to control requests and the look-ups that refuse unknown objects (engine.md 2.8). */
import { ErrorCode, isSuccess } from '../../contract/codes';
import { type ControlReply } from '../../contract/requests';
import {
  type Connection,
  type Device,
  type HostState,
  type PeerDevice,
  type Resource,
} from '../model/objects';
import { isInvalidNodeId } from '../node-mask';

export type Answer = (reply: ControlReply) => void;

export const OK: ControlReply = { code: ErrorCode.NoError, infoTexts: [] };
export const refuse = (code: number, ...infoTexts: string[]): ControlReply => ({ code, infoTexts });
export const okOrRefuse = (code: number, ...infoTexts: string[]): ControlReply =>
  isSuccess(code) ? OK : refuse(code, ...infoTexts);

export const invalid = (info: string): ControlReply => refuse(ErrorCode.InvalidRequest, info);
export const refuseWith = ({ code, info }: { code: number; info?: string | undefined }): ControlReply =>
  info === undefined ? refuse(code) : refuse(code, info);

type ForResource = { readonly resource: string };
type ForPeer = ForResource & { readonly peerNodeId: number };
type ForVolume = ForPeer & { readonly volume: number };

export const findResource = (host: HostState, { resource }: ForResource): Resource | ControlReply =>
  host.resources.get(resource) ?? refuse(ErrorCode.ResourceNotKnown, 'unknown resource');

export const findMinor = (host: HostState, { minor }: { readonly minor: number }): Device | ControlReply =>
  host.minors.get(minor) ?? refuse(ErrorCode.MinorInvalid, 'unknown minor');

export function peerNodeIdRefusal({ nodeId }: Resource, peerNodeId: number): ControlReply | undefined {
  if (isInvalidNodeId(peerNodeId)) return invalid('peer node id out of range');
  return peerNodeId === nodeId ? invalid('peer node id cannot be my own node id') : undefined;
}

export function findPeer(host: HostState, request: ForPeer): Connection | ControlReply {
  const resource = findResource(host, request);
  if ('code' in resource) return resource;
  const connection = resource.connectionTo(request.peerNodeId);
  return connection ?? peerNodeIdRefusal(resource, request.peerNodeId) ?? invalid('unknown connection');
}

export function findPeerDevice(host: HostState, request: ForVolume): PeerDevice | ControlReply {
  const connection = findPeer(host, request);
  if ('code' in connection) return connection;
  return connection.peerDevice(request.volume) ?? invalid('unknown volume');
}

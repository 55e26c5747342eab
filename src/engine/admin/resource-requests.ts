/** new-resource, del-resource, resource-options, rename-resource, primary, secondary, down (engine.md 8.1, 9.7). */
import { ErrorCode, isSuccess, StateCode } from '../../contract/codes';
import { resourceNameRefusal } from '../../contract/option-refusals';
import {
  type ChangeResourceOptions,
  type DeleteResource,
  type Down,
  type NewResource,
  type RenameResource,
  type SetRole,
} from '../../contract/requests';
import { ConnectionState, DiskState, Role } from '../../contract/states';
import { limitText, peerWith84, quorumLimit } from '../drbd84/limits';
import { isDetached } from '../facts/data-trust';
import { openerTexts } from '../facts/opener-texts';
import { type Connection, type HostState, type Resource } from '../model/objects';
import { isInvalidNodeId } from '../node-mask';
import { configuredOptions, keptOptions, resourceOptions } from '../options';
import { noteWhyPrimary, setRole } from '../roles/set-role';
import { afterDeferred, changeState } from '../state/transaction';
import { type Answer, invalid, OK, refuse, refuseWith } from './answer';
import { detach } from './detach';
import { disconnect } from './disconnect';
import { createResource, destroyConnection, destroyDevice, destroyResource } from './object-tree';

export function newResource(host: HostState, request: NewResource, answer: Answer): void {
  const { resource: name, nodeId } = request;
  const refused = resourceNameRefusal(name);
  if (refused !== undefined) return answer(refuseWith(refused));
  if (nodeId === null || isInvalidNodeId(nodeId)) return answer(invalid('node id out of range'));
  // Creating a resource that exists succeeds, and callers rely on that (drbdsetup.md 12).
  if (!host.resources.has(name)) createResource(host, name, nodeId, resourceOptions(request.options));
  answer(OK);
}

export function deleteResource(resource: Resource, _request: DeleteResource, answer: Answer): void {
  if (resource.connections.length > 0) return answer(refuse(ErrorCode.NetConfigured));
  if (resource.devices.length > 0) return answer(refuse(ErrorCode.ResourceInUse));
  destroyResource(resource);
  answer(OK);
}

export function changeResourceOptions(
  resource: Resource,
  request: ChangeResourceOptions,
  answer: Answer,
): void {
  const options = resourceOptions(request.options, keptOptions(request, configuredOptions(resource.options)));
  const limit = peerWith84(resource) && quorumLimit(options);
  if (limit !== undefined) return answer(invalid(limitText(limit)));
  resource.options = options;
  changeState(resource, { tag: 'resource-options', hard: true, forceRecalc: true });
  answer(OK);
}

/** DRBD adds this text to every refusal (drbdsetup.md 12). */
export const cannotRename = (newName: string): string =>
  `Cannot rename to ${newName}: a resource with that name already exists\n`;

export function renameResource(resource: Resource, request: RenameResource, answer: Answer): void {
  const { host } = resource;
  const { newName } = request;
  const text = cannotRename(newName);
  const refused = resourceNameRefusal(newName);
  if (refused !== undefined) return answer(refuse(refused.code, refused.info ?? '', text));
  if (host.resources.has(newName)) return answer(refuse(ErrorCode.AlreadyExists, text));
  host.notices.resourceRenamed(resource, newName);
  host.resources.delete(resource.name);
  resource.name = newName;
  host.resources.set(newName, resource);
  answer(OK);
}

export function setRoleRequest(resource: Resource, request: SetRole, answer: Answer): void {
  const { force, command } = request;
  const role = command === 'primary' ? Role.Primary : Role.Secondary;
  if (role === Role.Primary) noteWhyPrimary(resource, 'command');
  setRole(resource, role, { force, tag: command, awaitsPeers: !force }, (code, infoTexts) => {
    if (!resource.isPrimary) noteWhyPrimary(resource, 'openers');
    if (isSuccess(code)) return answer({ code, infoTexts: [] });
    const openers = code === StateCode.DeviceInUse ? openerTexts(resource, code) : [];
    answer(refuse(code, ...infoTexts, ...openers));
  });
}

/** Demote, disconnect and delete every peer, detach and delete every minor, delete the resource. */
export function down(resource: Resource, _request: Down, answer: Answer): void {
  if (resource.downInProgress) return answer(refuse(ErrorCode.ResourceInUse, 'already going down'));
  resource.downInProgress = true;
  setRole(resource, Role.Secondary, { force: false, tag: 'down' }, (code, infoTexts) => {
    if (!isSuccess(code)) return giveUpDown(resource, code, [...infoTexts, 'failed to demote'], answer);
    disconnectAll(resource, answer);
  });
}
function giveUpDown(resource: Resource, code: number, infoTexts: readonly string[], answer: Answer): void {
  resource.downInProgress = false;
  answer(refuse(code, ...infoTexts, ...openerTexts(resource, code)));
}
/** A diskless Primary is disconnected first, so that it can refuse: it loses quorum when the other disks do. */
const isPrimaryWithoutDisk = ({ now, peerDevices }: Connection): boolean =>
  now.peerRole === Role.Primary && peerDevices.some((peer) => isDetached(peer.now.pdsk));

function disconnectAll(resource: Resource, answer: Answer): void {
  const connection = resource.connections.find(isPrimaryWithoutDisk) ?? resource.connections[0];
  if (connection === undefined) return detachAll(resource, 0, answer);
  const remove = (): void => {
    destroyConnection(connection);
    disconnectAll(resource, answer);
  };
  if (connection.now.cstate === ConnectionState.StandAlone) return remove();
  disconnect(connection, { force: false, tag: 'down' }, (code, infoTexts) => {
    if (isSuccess(code)) return remove();
    giveUpDown(resource, code, infoTexts, answer);
  });
}
function detachAll(resource: Resource, index: number, answer: Answer): void {
  const device = resource.devices[index];
  if (device === undefined) return afterDeferred(resource, () => finishDown(resource, answer));
  if (device.now.disk === DiskState.Diskless) return detachAll(resource, index + 1, answer);
  detach(device, { force: false, diskless: false, tag: 'down' }, (code, infoTexts) => {
    if (isSuccess(code)) return detachAll(resource, index + 1, answer);
    giveUpDown(resource, code, [...infoTexts, 'failed to detach'], answer);
  });
}

function finishDown(resource: Resource, answer: Answer): void {
  for (const device of [...resource.devices]) destroyDevice(device);
  destroyResource(resource);
  answer(OK);
}

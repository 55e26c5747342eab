/** Questions about the committed state of a whole resource that two-phase commits ask. */
import { DiskState } from '../../control/contract/states';
import { hasWritesInLog } from '../facts/unflushed-writes';
import { type Device, type Resource } from '../model/objects';
import { NO_NODES } from '../node-mask';
import { hasUnstoredUuid } from '../model/meta-data';

/** Some volume can be read and written from here. */
export const resourceHasAccessibleData = (resource: Resource): boolean =>
  resource.now.yieldsTo === NO_NODES && resource.devices.some(({ hasData }) => hasData);

/** No handshake may compare a UUID that is about to be replaced, or is not stored yet. */
export const isChangingUuid = (resource: Resource): boolean =>
  resource.devices.some((device) => isStoringUuid(device) || isAboutToCreateUuid(device));

/** The disk may fail before the UUID is stored. A disk that we have given up may never respond, so its UUID no longer counts. */
export const isStoringUuid = (device: Device): boolean =>
  hasUnstoredUuid(device) || (device.newUuid.isBeingStored && device.now.disk >= DiskState.Negotiating);

/** A peer was lost with writes in flight, and a peer that connects now does not get them. */
const isAboutToCreateUuid = ({ newUuid, hasData, now, resource }: Device): boolean =>
  newUuid.isNeeded && hasData && now.haveQuorum && !resource.isSuspended && hasWritesInLog(resource);

/** Questions about the committed state of a whole resource that two-phase commits ask. */
import { DiskState } from '../../control/contract/states';
import { hasAccessibleData } from '../facts/derived';
import { hasWritesInLog } from '../facts/unflushed-writes';
import { type Device, type Resource } from '../model/objects';
import { committedState } from '../model/state-change';
import { NO_NODES } from '../node-mask';

/** Some volume can be read and written from here. */
export const resourceHasAccessibleData = (resource: Resource): boolean =>
  resource.now.yieldsTo === NO_NODES &&
  committedState(resource).devices.some((node) => hasAccessibleData(node, 'old'));

/** Nobody may compare with a generation that is about to end, or that the disk has not got yet. */
export const isBetweenGenerations = (resource: Resource): boolean =>
  resource.devices.some((device) => isStoringGeneration(device) || isAboutToBeginOne(device));

/** The disk may fail, and the generation with it. One that has been given up may never answer, and its generation does not count any more. */
const isStoringGeneration = ({ storingCurrentUuid, now }: Device): boolean =>
  storingCurrentUuid && now.disk >= DiskState.Negotiating;

/** A peer was lost with writes under way, and whoever connects now does not get them. */
const isAboutToBeginOne = ({ newCurrentUuidOwed, cachedDataAccessible, now, resource }: Device): boolean =>
  newCurrentUuidOwed &&
  cachedDataAccessible &&
  now.haveQuorum &&
  !resource.cachedSuspended &&
  hasWritesInLog(resource);

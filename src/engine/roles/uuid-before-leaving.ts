/**
 * A suspended Primary retains the writes that a lost peer has not flushed, and needs a new current UUID (engine.md 4.4, 10.6). A demotion
 * would drop both (2.6 step 9), and a detach would leave a disk that records neither, so nothing would show that the peer may lack writes.
 * Unlike the kernel module, we therefore create the UUID first.
 */
import { hasWritesInLog } from '../facts/unflushed-writes';
import { type Resource } from '../model/objects';
import { createNeededUuidAfterPing } from '../uuid/create-needed-uuid';
import { whenAll } from '../when-all';

export function createUuidIfNeeded(resource: Resource, done: () => void): void {
  const retains = resource.isSuspended && hasWritesInLog(resource);
  // Without quorum no UUID can be created.
  const inNeed = resource.devices.filter(({ newUuid, now }) => retains && newUuid.isNeeded && now.haveQuorum);
  whenAll(inNeed, createNeededUuidAfterPing, done);
}

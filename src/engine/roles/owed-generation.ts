/**
 * A suspended Primary keeps what a lost peer has not made durable, and owes the generation that the peer will not know (engine.md
 * 4.4, 10.6). A demotion would drop both (2.6 step 9), and a detach leaves a disk that does not tell of them; with that the only sign is
 * gone of writes that the peer may lack: stricter than the kernel module, the generation is made first.
 */
import { hasWritesInLog } from '../facts/unflushed-writes';
import { type Resource } from '../model/objects';
import { writeOwedCurrentUuid } from '../uuid/new-current-uuid';

export function makeOwedGeneration(resource: Resource, done: () => void): void {
  const keeps = resource.cachedSuspended && hasWritesInLog(resource);
  // Without quorum none can be made.
  const owing = resource.devices.filter(
    ({ newCurrentUuidOwed, now }) => keeps && newCurrentUuidOwed && now.haveQuorum,
  );
  let open = owing.length + 1;
  const oneDone = (): void => {
    if (--open === 0) done();
  };
  for (const device of owing) writeOwedCurrentUuid(device, oneDone);
  oneDone();
}

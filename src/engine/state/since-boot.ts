/** The only writer of `Resource.sinceBoot` (facts/since-boot.ts). */
import { ConnectionState } from '../../contract/states';
import { type Resource } from '../model/objects';
import { type StateChange } from '../model/state-change';

/** The operator vouches for what this node has stored. */
export function confirmStoredState(resource: Resource): void {
  resource.sinceBoot = 'confirmed';
}

/** Only the daemon was restarted. */
export function recallSinceBoot(resource: Resource, before: Resource['sinceBoot']): void {
  resource.sinceBoot = before;
}

/** Part of every commit. */
export function noteContact({ resource, links }: StateChange): void {
  if (resource.sinceBoot === 'confirmed') return;
  const connected = links.filter((link) => link.new.cstate === ConnectionState.Connected);
  const hasQuorum = connected.some(({ connection }) =>
    connection.peerDevices.some(({ session }) => session.peerQuorate),
  );
  if (connected.length > 0) resource.sinceBoot = hasQuorum ? 'confirmed' : 'has-met-peers';
}

/** `drbdadm down` and `up` on a machine that keeps running lose nothing. */
export function rememberAcrossDown({ host, name, sinceBoot }: Resource): void {
  if (sinceBoot !== 'alone') host.takenDown.set(name, sinceBoot);
}
export function recallAfterDown(resource: Resource): void {
  const { takenDown } = resource.host;
  resource.sinceBoot = takenDown.get(resource.name) ?? 'alone';
  takenDown.delete(resource.name);
}

/** `connect --discard-my-data` stays in force until the hosts meet. It then overwrites this host, even if its data is the newer one. */
import { type ConnectionSnapshot } from '../contract/snapshot';
import { onConnection } from './commands';
import { askCluster, type Case, type Finding, listed, peerName, type Step } from './finding';

export const willDiscard = ({ facts }: Pick<Case, 'facts'>, { peerNodeId }: ConnectionSnapshot): boolean =>
  facts?.attempts?.some((one) => one.peerNodeId === peerNodeId && one.discardMyData) === true;

export const withdrawStep = (resource: string, connection: ConnectionSnapshot): Step => ({
  command: onConnection(resource, connection, 'disconnect', '--force'),
  effect: `withdraws --discard-my-data, which could overwrite this host with the data of ${peerName(connection)}`,
});

/** The usual advice about these peers would let the hosts meet, and call that harmless. */
export function withDiscard(subject: Case, peers: readonly ConnectionSnapshot[], finding: Finding): Finding {
  const pending = peers.filter((peer) => willDiscard(subject, peer));
  if (pending.length === 0) return finding;
  const withdrawals = pending.map((peer) => withdrawStep(subject.resource.name, peer));
  return {
    ...finding,
    title: `${finding.title} (--discard-my-data)`,
    data: `This host was connected with --discard-my-data. When it meets ${listed(pending.map(peerName))}, all writes that only this side has are LOST, even without a split brain.`,
    steps: [
      ...withdrawals.map((step) => ({ ...step, effect: `if that was a mistake: ${step.effect}` })),
      askCluster(subject),
    ],
  };
}

/** The online verify with a peer: a source's run or a target's. */
import { ReplicationState } from '../../../control/contract/states';
import { type PeerDevice } from '../../model/objects';
import { verifyRequestsOf } from './verify-requests';
import { VerifySource } from './verify-source';
import { VerifyTarget } from './verify-target';

const runs = new WeakMap<PeerDevice, VerifySource | VerifyTarget>();

/** The running one, or the last. */
export const verifyOf = (peerDevice: PeerDevice): VerifySource | VerifyTarget | undefined =>
  runs.get(peerDevice);

export function verifySourceOf(peerDevice: PeerDevice): VerifySource | undefined {
  const run = runs.get(peerDevice);
  return run?.side === 'source' ? run : undefined;
}

export function verifyTargetOf(peerDevice: PeerDevice): VerifyTarget | undefined {
  const run = runs.get(peerDevice);
  return run?.side === 'target' ? run : undefined;
}

/** *In commit.* */
export function initialiseVerify(peerDevice: PeerDevice): void {
  verifyOf(peerDevice)?.cancel();
  peerDevice.device.backing?.dataDisk.dropCache();
  const Run = peerDevice.next.repl === ReplicationState.VerifyS ? VerifySource : VerifyTarget;
  runs.set(peerDevice, new Run(peerDevice));
}

/** The connection is gone, and with it every answer. */
export function forgetVerify(peerDevice: PeerDevice): void {
  verifyOf(peerDevice)?.cancel();
  const requests = verifyRequestsOf(peerDevice);
  for (const block of requests.all()) requests.remove(block);
}

/** A resync that no handshake has decided on: `invalidate`, new storage, out-of-sync bits between two UpToDate disks. */
import { isSuccess, StateCode } from '../../contract/codes';
import { DiskState, type ReplicationState } from '../../contract/states';
import { actsAsEstablished, isConnected, isStartingSync } from '../facts/derived';
import { changeWord } from '../model/change-words';
import { type PeerDevice } from '../model/objects';
import { type ChangeDone, type ClusterChange } from '../model/twopc-state';
import { whenState } from '../model/waiters';
import { changeClusterWide } from './coordinator';

/**
 * Agrees with the peer to start a resync; `done` is called once the starting state has been left. `stillWanted` is checked before each
 * prepare, since other changes may have come first.
 */
export function agreeOnResync(
  peerDevice: PeerDevice,
  repl: ReplicationState,
  tag: string,
  done: ChangeDone,
  stillWanted?: () => boolean,
): void {
  const { resource, device, connection } = peerDevice;
  // Without a disk on the other side the change would be empty, and succeed.
  const lacksDisk = (): boolean => isConnected(connection) && peerDevice.now.pdsk < DiskState.Inconsistent;
  if (lacksDisk()) return done(StateCode.NoRemoteDisk, []);
  const change: ClusterChange = {
    kind: 'change',
    options: { tag, verbose: true },
    volume: device.vnr,
    target: connection,
    bitmapClusterWide: true,
    word: () => changeWord({ conn: repl }),
    edit: (phase) => {
      if (stillWanted !== undefined && !actsAsEstablished(peerDevice.next.repl)) return;
      if (phase !== 'prepare' || stillWanted?.() !== false) peerDevice.next.repl = repl;
    },
  };
  const hasBegun = (): boolean => peerDevice.now.repl !== repl || !isStartingSync(repl);
  changeClusterWide(resource, change, (code, infoTexts) => {
    if (!isSuccess(code)) return done(code, infoTexts);
    whenState(resource, hasBegun, () => done(lacksDisk() ? StateCode.NoRemoteDisk : code, infoTexts));
  });
}

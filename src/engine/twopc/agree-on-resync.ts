/** A resync that no handshake has decided on: `invalidate`, new storage, out-of-sync bits between two UpToDate disks. */
import { isSuccess, StateCode } from '../../control/contract/codes';
import { DiskState, ReplicationState } from '../../control/contract/states';
import { isConnected, isStartingSync } from '../facts/derived';
import { changeWord } from '../model/change-words';
import { type PeerDevice } from '../model/objects';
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
  done: (code: number, infoTexts: readonly string[]) => void,
  stillWanted?: () => boolean,
): void {
  const { resource, device, connection } = peerDevice;
  // Without a disk on the other side the change would be empty, and succeed.
  const lacksDisk = (): boolean => isConnected(connection) && peerDevice.now.pdsk < DiskState.Inconsistent;
  if (lacksDisk()) return done(StateCode.NoRemoteDisk, []);
  changeClusterWide(
    resource,
    {
      kind: 'change',
      options: { tag, verbose: true },
      volume: device.vnr,
      target: connection,
      bitmapClusterWide: true,
      edit: (phase) => {
        if (stillWanted !== undefined && peerDevice.next.repl !== ReplicationState.Established) return;
        if (phase !== 'prepare' || stillWanted?.() !== false) peerDevice.next.repl = repl;
      },
      word: () => changeWord({ conn: repl }),
    },
    (code, infoTexts) => {
      if (!isSuccess(code)) return done(code, infoTexts);
      whenState(
        resource,
        () => peerDevice.now.repl !== repl || !isStartingSync(repl),
        () => done(lacksDisk() ? StateCode.NoRemoteDisk : code, infoTexts),
      );
    },
  );
}

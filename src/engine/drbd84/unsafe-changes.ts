/**
 * Resyncs and verifies that must not begin with a DRBD 8.4 peer. That peer assumes that a sync source, and both disks of a verify, are
 * UpToDate, and makes them so without checking the data.
 */
import { StateCode } from '../../control/contract/codes';
import { DiskState, ReplicationState, Role } from '../../control/contract/states';
import { type PeerDevice } from '../model/objects';

interface Refusal {
  readonly code: StateCode;
  readonly text: string;
}

const NO_SOURCE: Refusal = {
  code: StateCode.NoUpToDateDisk,
  text: 'With DRBD 8.4 as the peer, the source of a resync and both disks of a verify must be UpToDate\n',
};

const unsupported = (text: string): Refusal => ({ code: StateCode.NotSupported, text: `${text}\n` });

/** `repl`: the state that we are to enter. */
export function whyUnsafe({ device, now, connection }: PeerDevice, repl: number): Refusal | undefined {
  const isOwnGood = device.now.disk === DiskState.UpToDate;
  const isPeersGood = now.pdsk === DiskState.UpToDate;
  switch (repl) {
    case ReplicationState.VerifyS:
    case ReplicationState.VerifyT:
      if (!connection.capabilities.verifies) return unsupported('Online verify needs protocol 88');
      return isOwnGood && isPeersGood ? undefined : NO_SOURCE;
    case ReplicationState.StartingSyncS:
      return isOwnGood ? undefined : NO_SOURCE;
    case ReplicationState.StartingSyncT:
      return isPeersGood ? undefined : NO_SOURCE;
    case ReplicationState.WFBitMapS:
      if (connection.now.peerRole === Role.Primary)
        return unsupported('A DRBD 8.4 Primary cannot be the target of a resync by bitmap: demote it first');
      return isOwnGood ? undefined : NO_SOURCE;
    case ReplicationState.WFBitMapT:
      if (device.resource.now.role === Role.Primary && device.now.disk !== DiskState.Inconsistent)
        return unsupported(
          'With DRBD 8.4 as the peer, a Primary cannot be the target of a resync by bitmap: demote it first',
        );
      return isPeersGood ? undefined : NO_SOURCE;
    default:
      return undefined;
  }
}

/** Commands that change meta-data. Their exit code says that the change outlasts a power cut. */
import { ErrorCode, isSuccess, StateCode } from '../../contract/codes';
import { type ControlReply } from '../../contract/requests';
import { DiskState } from '../../contract/states';
import { markDirty, syncMetadata, writeBitmap } from '../model/meta-data';
import { type Device } from '../model/objects';
import { whenStateOrAfter } from '../model/waiters';
import { afterDeferred } from '../state/transaction';
import { whenAll } from '../when-all';
import { type Answer, OK, refuse } from './answer';

export const NOT_STORED = refuse(ErrorCode.MetaIo);
export const storedReply = (error: number): ControlReply => (error === 0 ? OK : NOT_STORED);

const hasDisk = ({ now }: Device): boolean => now.disk >= DiskState.Negotiating;
export const isAttaching = ({ now }: Device): boolean =>
  now.disk === DiskState.Attaching || now.disk === DiskState.Negotiating;

/** A new size is put into the superblock only when the bitmap is written, and only writing the superblock flushes the bitmap. */
function storeMetadata(device: Device, isUnchanged: boolean, done: (isStored: boolean) => void): void {
  if (isUnchanged) return syncMetadata(device, (error) => done(error === 0));
  writeBitmap(device, (error) => {
    if (error !== 0 || !hasDisk(device)) return done(false);
    markDirty(device);
    syncMetadata(device, (later) => done(later === 0));
  });
}

/** Passes a success on when the bitmap and the superblock of each device are stored. */
export function whenStored(devices: readonly Device[], answer: Answer): Answer {
  const attached = devices.filter(hasDisk);
  return (reply) => {
    if (!isSuccess(reply.code)) return answer(reply);
    let hasFailed = false;
    const store = (device: Device, ended: () => void): void =>
      storeMetadata(device, reply.code === StateCode.NothingToDo, (isStored) => {
        hasFailed ||= !isStored;
        afterDeferred(device.resource, ended);
      });
    whenAll(attached, store, () => answer(hasFailed ? NOT_STORED : reply));
  };
}

/** An attach that is under way would replace the state and the bits that the command sets. */
export function afterAttach(device: Device, answer: Answer, run: () => void): void {
  const isOver = (): boolean => !device.attaching && !isAttaching(device);
  whenStateOrAfter(device.resource, ATTACH_PATIENCE, isOver, () =>
    isOver() ? run() : answer(refuse(StateCode.InTransientState, 'The disk is still being attached.')),
  );
}
/** Milliseconds, less than drbdadm waits for `outdate`. */
const ATTACH_PATIENCE = 3000;

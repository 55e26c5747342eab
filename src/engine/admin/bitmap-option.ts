/**
 * The disk option `bitmap no`, for a disk that has no peers (engine.md 9.7). The bitmap is kept here all the same, so that the option means
 * nothing to a disk that was attached among peers.
 */
import { ErrorCode } from '../../control/contract/codes';
import { setAllSlots, writeBitmap } from '../model/meta-data';
import { type Device } from '../model/objects';
import { type Answer, OK, refuse } from './answer';

export const goesWithoutBitmap = ({ diskOptions, resource }: Device): boolean =>
  diskOptions?.bitmap === false && resource.connections.length === 0;

/** Everything is out of sync: a kernel that had this disk with the same option has kept no record of its writes. */
export function beginBitmap(device: Device, answer: Answer): void {
  setAllSlots(device);
  writeBitmap(device, (error) => answer(error === 0 ? OK : refuse(ErrorCode.MetaIo)));
}

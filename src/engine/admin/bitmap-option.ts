/**
 * The disk option `bitmap no`, for a disk that has no peers (engine.md 9.7). udrbd keeps the bitmap anyway, so the option has no effect on
 * a disk that has peers.
 */
import { ErrorCode } from '../../control/contract/codes';
import { setAllSlots, writeBitmap } from '../model/meta-data';
import { type Device } from '../model/objects';
import { type Answer, OK, refuse } from './answer';

export const goesWithoutBitmap = ({ diskOptions, resource }: Device): boolean =>
  diskOptions?.bitmap === false && resource.connections.length === 0;

/** Sets all bits: a kernel module that used this disk with the same option has kept no record of its writes. */
export function beginBitmap(device: Device, answer: Answer): void {
  setAllSlots(device);
  writeBitmap(device, (error) => answer(error === 0 ? OK : refuse(ErrorCode.MetaIo)));
}

import { type BackingDevice } from '../disk/backing-device';
import { type PeerDevice } from '../model/objects';

/** Our disk, if its bitmap has a slot for this peer. */
export const backingWithSlot = ({ device, bitmapSlot }: PeerDevice): BackingDevice | undefined =>
  bitmapSlot < 0 ? undefined : device.backing;

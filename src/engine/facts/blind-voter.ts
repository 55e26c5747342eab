/**
 * A node that has started without its disk does not know whether that disk alone has the latest writes. With two disks only the tiebreaker
 * can tell, so such a node says that it knows no UUID, and its vote restores no quorum while a tiebreaker is missing (quorum.ts).
 */
import { type Device, wantsBitmap } from '../model/objects';

/** What it has learned from a peer without quorum proves nothing. */
export const isBlindVoter = ({ backing, lastDiskUuid, now, options, peerDevices }: Device): boolean =>
  backing === undefined &&
  lastDiskUuid === 0n &&
  !options.intentionalDiskless &&
  !now.haveQuorum &&
  peerDevices.length > 1 &&
  peerDevices.filter(wantsBitmap).length === 1;

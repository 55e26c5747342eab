/**
 * A node that has started without its disk does not know whether that disk alone has the latest writes. With two disks only the tiebreaker
 * can tell, so such a node says that it knows no UUID, and its vote restores no quorum while a tiebreaker is missing (quorum.ts).
 */
import { Role } from '../../control/contract/states';
import { type Device, wantsBitmap } from '../model/objects';

/** What it has learned from a peer without quorum proves nothing. A Primary has had quorum, if only before a reload. */
export const isBlindVoter = ({
  backing,
  lastDiskUuid,
  now,
  options,
  peerDevices,
  resource,
}: Device): boolean =>
  backing === undefined &&
  lastDiskUuid === 0n &&
  !options.intentionalDiskless &&
  !now.haveQuorum &&
  resource.now.role !== Role.Primary &&
  peerDevices.length > 1 &&
  peerDevices.filter(wantsBitmap).length === 1;

/**
 * A machine that has just booted may have been restored from a snapshot, with its disk or its votes, and cannot tell. So what it has stored
 * keeps quorum, but does not grant it alone.
 */
import { type Device } from '../model/objects';

/** The stored record that the other disks left as Outdated may be out of date: they may have quorum without us by now. */
export const isAloneSinceBoot = ({ resource }: Device): boolean => resource.sinceBoot === 'alone';

/** Only our disk, or a node with quorum, can show that the stored vote is not an old one. */
export const isVoteUnproven = ({ resource, options, backing, known }: Device): boolean =>
  resource.usesQuorum &&
  resource.sinceBoot !== 'confirmed' &&
  !options.intentionalDiskless &&
  backing === undefined &&
  known.lastDiskUuid === 0n;

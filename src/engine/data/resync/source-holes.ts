/**
 * A large resync between two udrbd nodes skips the holes of the source's disk (engine.md 12.3). With P_RS_DEALLOCATED_ID the source says
 * how far the hole extends, in the field that DRBD leaves 0. The target then requests up to 128 MiB of it at a time, and the source checks
 * again under the usual lock: the hint alone is never trusted.
 */
import { FEATURE } from '../../../wire/features';
import { UUID_FLAG } from '../../../wire/uuids110';
import { peerSays } from '../../facts/derived';
import { type PeerDevice } from '../../model/objects';

/** The largest request for a hole: 128 MiB, in blocks of 4 KiB. */
export const MOST_HOLE_BLOCKS = 32768;
/** Requests for holes that are under way at a time. */
export const MOST_HOLE_REQUESTS = 16;
/** A resync of up to 2 GiB keeps to its rate also where the disk is empty: tests slow such resyncs down to watch them. */
const LEAST_BLOCKS = 524288;

export const knowsHoles = (peerDevice: PeerDevice): boolean =>
  peerDevice.connection.capabilities.hasBlockIds &&
  (peerDevice.connection.agreedFeatures & FEATURE.THIN_RESYNC) !== 0 &&
  peerSays(peerDevice, UUID_FLAG.FROM_UDRBD);

export const skipsHoles = (peerDevice: PeerDevice, blocks: number): boolean =>
  blocks > LEAST_BLOCKS && knowsHoles(peerDevice);

/** The hint: blocks of 4 KiB of the hole that follow the reply's range. */
export const holeHint = (end: number, nextData: number): number =>
  Math.min(0xffffffff, Math.max(0, Math.floor((nextData - end) / 4096)));

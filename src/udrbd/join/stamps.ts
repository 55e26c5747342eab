/** Numbers that `join` writes into meta-data, to know them again. They are derived from the shared secret. */
import { createHash } from 'node:crypto';
import { type Cluster } from '../cluster';

const derived = (purpose: string, { name, secret }: Cluster): bigint =>
  createHash('sha256').update(`${purpose} ${name} ${secret}`).digest().readBigUInt64BE();

/** The device UUID of meta-data that `join` has made for this cluster. */
export const deviceStamp = (cluster: Cluster): bigint => derived('device-uuid', cluster);

/**
 * The history UUID of a disk that `join` has found empty. Peers see it in the handshake, and nothing else tells them an
 * empty disk from one with data and new meta-data. The lowest bit of a UUID is the role.
 */
export const emptyStamp = (cluster: Cluster, nodeId: number): bigint =>
  derived(`empty-disk ${nodeId}`, cluster) & ~1n;

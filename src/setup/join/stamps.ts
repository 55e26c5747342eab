/** Numbers that `join` writes into meta-data, to know them again. They are derived from the shared secret. */
import { createHash } from 'node:crypto';
import { type Cluster } from '../cluster';

const derived = (purpose: string, { name, secret }: Cluster): bigint =>
  createHash('sha256').update(`${purpose} ${name} ${secret}`).digest().readBigUInt64BE();

/** The device UUID of meta-data that `join` has made for this cluster. It outlasts the secret. */
export const deviceStamp = (cluster: Cluster): bigint =>
  cluster.identity === undefined ? derived('device-uuid', cluster) : BigInt(`0x${cluster.identity}`);

/** Both come from one run of `udrbd init`. */
export const isSameResource = (one: Cluster, other: Cluster): boolean =>
  one.name === other.name && deviceStamp(one) === deviceStamp(other);

/**
 * The history UUID of a disk that `join` has found empty. Peers see it in the handshake, and nothing else tells them an
 * empty disk from one with data and new meta-data. The lowest bit of a UUID is the role.
 */
export const emptyStamp = (cluster: Cluster, nodeId: number): bigint =>
  derived(`empty-disk ${nodeId}`, cluster) & ~1n;

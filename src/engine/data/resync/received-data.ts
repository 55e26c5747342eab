/** Data that came with a packet and is needed after it: where it is, if the network leaves it there, else in memory that is used again. */
import { giveBack, pooledCopy } from '../../disk/buffer-pool';
import { type Network } from '../../ports';

/** Below this a copy is cheaper than to keep the memory of the network from being used. */
const LARGE = 32 * 1024;

export interface ReceivedData {
  readonly bytes: Uint8Array;
  /** Nobody uses `bytes` any more. */
  release(): void;
}

export function keepReceived(network: Network, data: Uint8Array): ReceivedData {
  const retained = data.length >= LARGE ? network.retain?.(data) : undefined;
  if (retained !== undefined) return { bytes: data, release: () => retained.release() };
  const bytes = pooledCopy(data);
  return { bytes, release: () => giveBack(bytes) };
}

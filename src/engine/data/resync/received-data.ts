/** Keeps a packet's data after its handler returns: in the receive buffer if the network port can retain that, else in a pooled copy. */
import { giveBack, pooledCopy } from '../../disk/buffer-pool';
import { type Network } from '../../ports';

/** Below this many bytes a copy is cheaper than retaining the receive buffer. */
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

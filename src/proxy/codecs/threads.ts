/** Shares the threads that compress among all connections, and bounds the memory of their codecs. */
import os from 'node:os';
import { cFunction } from '../../system/libc';
import { type Compression } from '../../options/proxy/plugins';

/** Node's pool has four. */
const POOL = 4;
export const THREADS = Math.min(POOL, os.availableParallelism());

/** These take up to 18 MiB each, the others 4. */
const weightOf = ({ codec, level }: Compression): number =>
  codec === 'lzma' || (codec === 'zstd' && level > 7) ? 2 : 1;

let free = POOL;
const waiting: { readonly weight: number; readonly start: () => void }[] = [];

function startNext(): void {
  for (let next = waiting[0]; next !== undefined && next.weight <= free; next = waiting[0]) {
    waiting.shift();
    free -= next.weight;
    next.start();
  }
}

export async function inTurn<T>(compression: Compression, work: () => Promise<T>): Promise<T> {
  const weight = weightOf(compression);
  await new Promise<void>((start) => {
    waiting.push({ weight, start });
    startNext();
  });
  try {
    return await work();
  } finally {
    free += weight;
    startNext();
  }
}

const [M_TRIM_THRESHOLD, M_MMAP_THRESHOLD] = [-1, -3];
const LARGE = 4 * 2 ** 20;

/** Else glibc keeps the largest codec that each thread has ever run, in a heap of that thread. */
export function giveBackLargeAllocations(): void {
  const mallopt = cFunction<[number, number]>('int mallopt(int, int)');
  try {
    mallopt(M_MMAP_THRESHOLD, LARGE);
    mallopt(M_TRIM_THRESHOLD, LARGE);
  } catch {
    // musl has neither the function nor the habit.
  }
}

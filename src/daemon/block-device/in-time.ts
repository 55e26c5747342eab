import { setTimeout as pause } from 'node:timers/promises';

/** Milliseconds after which the worker does without a search for openers. */
export const SEARCH_PATIENCE = 8_000;

/** What `work` gives, unless it fails or takes more than `patience` milliseconds. */
export async function inTime<Value>(
  work: Promise<Value>,
  otherwise: Value,
  patience: number,
): Promise<Value> {
  const timer = new AbortController();
  const late = pause(patience, otherwise, { signal: timer.signal }).catch(() => otherwise);
  const result = await Promise.race([work.catch(() => otherwise), late]);
  timer.abort();
  return result;
}

/**
 * One change at a time. On each node a process holds the lock for as long as its output is read: that ends with this
 * process, however it ends. If this machine dies, and ssh does not notice, the lock lapses for want of renewals.
 */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { errorCode } from '../../program/system-error';
import { thisNodeName } from '../read-cluster';
import { checkReady } from './ask-all';
import { askNode, startStep } from './reach-node';

/** Milliseconds. */
const [PROBE, RENEWAL, LAPSE] = [100, 20_000, 90_000];

/** On a node: until nobody reads, or nobody has renewed the lock for too long. */
export async function keepLock(lock: number): Promise<void> {
  let [renewed, seenAt, isWriting, isRead] = [0, 0, false, true];
  const written = (error: unknown): void => {
    [isWriting, isRead] = [false, error === null || errorCode(error) === 'EAGAIN'];
  };
  do {
    const { mtimeMs } = fs.fstatSync(lock);
    if (mtimeMs !== renewed) [renewed, seenAt] = [mtimeMs, performance.now()];
    // A write waits while its reader is stopped, as by Ctrl-Z. The lock has to lapse all the same.
    if (!isWriting) fs.write(1, '\n', written);
    isWriting = true;
    await pause(PROBE);
    if (!isRead) break;
  } while (performance.now() - seenAt < LAPSE);
  fs.closeSync(lock);
}

/** All runs take the nodes in the same order, so one of two rivals gets them all. Steps show `holder` to their node. */
export async function withClusterLock(
  command: string,
  nodes: readonly string[],
  work: (holder: string) => Promise<void>,
): Promise<void> {
  const holder = `'${command}' on ${thisNodeName()} (process ${process.pid}, run ${randomBytes(4).toString('hex')})`;
  const held: { readonly node: string; readonly end: () => void }[] = [];
  const renewals = setInterval(() => {
    for (const { node } of held) void askNode({ node, step: 'renew-lock', holder });
  }, RENEWAL);
  try {
    for (const node of [...new Set(nodes)].sort()) {
      const { outcome, end } = startStep({ node, step: 'hold-lock', holder });
      held.push({ node, end });
      checkReady([{ node, ...(await outcome) }]);
    }
    await work(holder);
  } finally {
    clearInterval(renewals);
    for (const { end } of held) end();
  }
}

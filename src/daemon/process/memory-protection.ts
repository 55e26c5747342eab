/** The kernel frees memory by writing to the worker's block devices. So the worker must never wait for that, nor be killed for it. */
import fs from 'node:fs';
import { type Log } from '../../engine/ports';
import { replaceProgram } from '../../system/descriptors';
import { isIoFlusher, lockProgramPages, setIoFlusher } from '../../system/processes';
import { limitOfCgroupV1 } from './memory-limit';

const OOM_SCORE = '/proc/self/oom_score_adj';
const [NEVER, LAST] = ['-1000', '-900'];

function setOomScore(score: string): boolean {
  try {
    fs.writeFileSync(OOM_SCORE, score);
    return true;
  } catch {
    return false;
  }
}

/**
 * Node has started threads already, and only new ones inherit the flag: the process begins again, with the descriptors `kept`.
 * Returns if it is an I/O flusher, or may not be one.
 */
export function becomeIoFlusher(command: readonly string[], kept: readonly number[]): void {
  if (!isIoFlusher() && setIoFlusher(true) && isIoFlusher()) replaceProgram(command, process.env, kept);
}

/**
 * Bytes of dirty pages that a block device may have, so that there are always clean ones to take; 0: no limit is needed. Under a limit
 * of cgroup v1, whoever needs a page may have to wait for write-back.
 */
export function dirtyPageLimit(): number {
  const limit = isIoFlusher() ? Infinity : limitOfCgroupV1();
  return limit === Infinity ? 0 : Math.floor(limit / 32);
}

/** Logs what this process may not have. */
export function protectMemory(log: Log): void {
  const lacking = [
    ...(isIoFlusher() ? [] : ['is no I/O flusher (needs CAP_SYS_RESOURCE and Linux 5.6)']),
    ...(setOomScore(NEVER) ? [] : ['is not protected from the OOM killer (needs CAP_SYS_RESOURCE)']),
    ...(lockProgramPages() ? [] : ['cannot lock its code in memory (needs CAP_IPC_LOCK)']),
  ];
  if (lacking.length === 0) return;
  const risk = 'I/O can hang when memory runs out';
  log.write('notice', `drbdd ${lacking.join(', and ')}. ${risk}`);
}

/** For a process that a worker has started. */
export function allowOomKill(): void {
  if (fs.existsSync(OOM_SCORE) && fs.readFileSync(OOM_SCORE, 'latin1').trim() === NEVER) setOomScore(LAST);
}

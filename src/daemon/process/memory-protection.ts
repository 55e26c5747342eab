/** The kernel frees memory by writing to the worker's block devices. So the worker must never wait for that, nor be killed for it. */
import fs from 'node:fs';
import os from 'node:os';
import { type Log } from '../../engine/ports';
import { replaceProgram } from '../../system/descriptors';
import { isIoFlusher, lockProgramPages, setIoFlusher } from '../../system/processes';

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

/** Bytes; undefined without a memory limit of cgroup v1. Under one, whoever needs a page may have to wait for write-back. */
function limitOfCgroupV1(): number | undefined {
  const read = (file: string): string => (fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '');
  const group = /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m.exec(read('/proc/self/cgroup'))?.[1];
  if (group === undefined) return undefined;
  // A container sees its own group at the top.
  const statistics =
    read(`/sys/fs/cgroup/memory${group}/memory.stat`) || read('/sys/fs/cgroup/memory/memory.stat');
  const limit = Number(/^hierarchical_memory_limit (\d+)$/m.exec(statistics)?.[1]);
  return limit < os.totalmem() ? limit : undefined;
}

/** Bytes of dirty pages that a block device may have, so that there are always clean ones to take; 0: no limit is needed. */
export const dirtyPageLimit = (): number => (isIoFlusher() ? 0 : Math.floor((limitOfCgroupV1() ?? 0) / 32));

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

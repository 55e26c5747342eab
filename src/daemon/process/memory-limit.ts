/** The memory that the daemon may use, and its budget for data in flight (docs/memory.md). */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { LEAST_SHARE, MemoryBudget } from '../../engine/memory-budget';
import { allWorkerFolders } from '../../host-files/worker-files';

const MiB = 1024 * 1024;
const [SMALLEST_BUDGET, LARGEST_BUDGET] = [16 * MiB, 128 * MiB];
/** Milliseconds between two looks at the limit. */
const LOOK = 10_000;

/** That share the host's memory. */
let workers = 1;

type Read = (file: string) => string;
function readIfThere(file: string): string {
  try {
    return fs.readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}

/** Bytes; Infinity without a limit of cgroup v1. */
export function limitOfCgroupV1(read: Read = readIfThere): number {
  const group = /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m.exec(read('/proc/self/cgroup'))?.[1];
  if (group === undefined) return Infinity;
  // A container sees its own group at the top.
  const statistics =
    read(`/sys/fs/cgroup/memory${group}/memory.stat`) || read('/sys/fs/cgroup/memory/memory.stat');
  const limit = Number(/^hierarchical_memory_limit (\d+)$/m.exec(statistics)?.[1]);
  return limit < os.totalmem() ? limit : Infinity;
}

/** Unlike `process.constrainedMemory`, this also finds the limit of a slice or a pod above the daemon's own group. */
function limitOfCgroupV2(read: Read): number {
  const names = /^0::(.*)$/m.exec(read('/proc/self/cgroup'))?.[1]?.split('/') ?? [];
  const groups = names.map((_, index) => path.join('/sys/fs/cgroup', ...names.slice(0, index + 1)));
  const limits = groups.flatMap((group) => [`${group}/memory.max`, `${group}/memory.high`]);
  return Math.min(...limits.map((file) => Number(read(file)) || Infinity));
}

export const memoryOfHost = (read: Read = readIfThere, machine = os.totalmem()): number =>
  Math.min(machine, limitOfCgroupV1(read), limitOfCgroupV2(read));

/**
 * Bytes in the largest read or write of the `count`th block device. A front end learns a request's size only when it has taken it, and may
 * always take one. So where many devices share little memory, the kernel has to split their requests.
 */
export function largestTransfer(count: number, memory = memoryOfHost() / workers): number {
  return Math.min(Math.max(2 ** Math.floor(Math.log2(memory / 32 / count)), LEAST_SHARE), MiB);
}

/** An eighth of this worker's part of the memory: data in flight are copied for the disk and for the socket, and the rest of the daemon needs room, too. */
export function budgetOfHost(read: Read = readIfThere, machine = os.totalmem()): number {
  const memory = memoryOfHost(read, machine) / workers;
  return Math.floor(Math.min(Math.max(memory / 8, SMALLEST_BUDGET), LARGEST_BUDGET));
}

/** Of this worker. */
export const hostMemory = new MemoryBudget(LARGEST_BUDGET);

export function followMemoryLimit(runDirectory: string): void {
  const look = (): void => {
    workers = allWorkerFolders(runDirectory).length;
    hostMemory.limit = budgetOfHost();
  };
  look();
  setInterval(look, LOOK).unref();
}

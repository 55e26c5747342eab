/**
 * Who has a loop device open. A loop device does not tell its server about open and close, so /proc is looked at:
 * descriptors of processes, mounts in every mount namespace, swap space, and devices stacked on top. A device is known by its
 * number, whatever its node is called. This can wait for the device itself, and runs in a thread of the supervisor.
 */
import fs from 'node:fs';
import { blockDeviceAt } from '../../system/device-files';
import { commandOf, type Holder } from './holders';
import { allLoops, LOOP_MAJOR, loopFile } from './loop-device';
import { mountedLoops, mountedLoopsOfAll, unescapeMount } from './mounted-loops';

const [O_ACCMODE, O_NONBLOCK, O_PATH] = [3, 0o4000, 0o10000000];

function readText(file: string): string {
  try {
    return fs.readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
function list(directory: string): readonly string[] {
  try {
    return fs.readdirSync(directory);
  } catch {
    return [];
  }
}

const allPids = (): readonly number[] =>
  list('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number);

/** Tells which of the loop devices a file is, or is a partition of. */
type Match = (file: string) => number | undefined;
function matcher(loops: readonly number[]): Match {
  const numbers = new Map(
    loops.flatMap((loop) => {
      const folder = `/sys/block/loop${loop}`;
      const partitions = list(folder).filter((name) => name.startsWith(`loop${loop}p`));
      const others = ['', ...partitions].map((name) => readText(`${folder}/${name}/dev`).trim());
      return [`${LOOP_MAJOR}:${loop}`, ...others].map((number) => [number, loop] as const);
    }),
  );
  return (file) => numbers.get(blockDeviceAt(file) ?? 'none');
}

function descriptor(pid: number, fd: string, match: Match): [number, Holder] | undefined {
  const loop = match(`/proc/${pid}/fd/${fd}`);
  if (loop === undefined) return undefined;
  const flags = /^flags:\s*([0-7]+)$/m.exec(readText(`/proc/${pid}/fdinfo/${fd}`))?.[1];
  const bits = Number.parseInt(flags ?? '0', 8);
  if (flags === undefined || (bits & O_PATH) !== 0) return undefined;
  const [write, nonBlocking] = [(bits & O_ACCMODE) !== 0, (bits & O_NONBLOCK) !== 0];
  return [loop, { command: commandOf(pid) ?? '?', pid, write, nonBlocking, fd }];
}
const descriptorsOf = (pid: number, match: Match): [number, Holder][] =>
  list(`/proc/${pid}/fd`).flatMap((fd) => {
    const found = descriptor(pid, fd, match);
    return found === undefined ? [] : [found];
  });

/** Swap space, and device mapper, RAID or loop devices on top. */
function usersInKernel(loops: readonly number[], match: Match): [number, Holder][] {
  const user = (loop: number | undefined, write: boolean): [number, Holder][] =>
    loop === undefined ? [] : [[loop, { command: 'kernel', pid: 0, write, nonBlocking: false }]];
  const swaps = readText('/proc/swaps').match(/^\/\S+/gm) ?? [];
  return [
    ...allLoops().flatMap((upper) => {
      const below = match(loopFile(upper) ?? '');
      return user(below, below !== undefined && readText(`/sys/block/loop${upper}/ro`).trim() !== '1');
    }),
    ...swaps.flatMap((file) => user(match(unescapeMount(file)), true)),
    ...loops.flatMap((loop) => (list(`/sys/block/loop${loop}/holders`).length > 0 ? user(loop, true) : [])),
  ];
}

/** Holders of each loop device, in one pass over /proc. Descriptors of the process `ignored` do not count. */
function findHolders(loops: readonly number[], ignored = process.pid): Holder[][] {
  const found = new Map<number, Holder[]>(loops.map((loop) => [loop, []]));
  const match = matcher(loops);
  const pids = allPids();
  const mounts = mountedLoopsOfAll(pids.map((pid) => `/proc/${pid}`));
  for (const pid of pids) {
    if (pid !== ignored)
      for (const [loop, holder] of descriptorsOf(pid, match)) found.get(loop)?.push(holder);
    for (const { loop, write, point } of mounts.get(`/proc/${pid}`) ?? [])
      found.get(loop)?.push({ command: 'mount', pid, write, nonBlocking: false, mountPoint: point });
  }
  for (const [loop, holder] of usersInKernel(loops, match)) found.get(loop)?.push(holder);
  return loops.map((loop) => found.get(loop) ?? []);
}

/** At a fraction of the cost of finding it. */
function isStillThere(loop: number, { pid, fd, write, mountPoint }: Holder): boolean {
  if (mountPoint !== undefined) return mountedLoops(`/proc/${pid}`).some((mounted) => mounted.loop === loop);
  const match = matcher([loop]);
  // The descriptor's number may have been used again.
  return fd === undefined
    ? usersInKernel([loop], match).length > 0
    : descriptor(pid, fd, match)?.[1].write === write;
}

/** The mount(8) whose file system is reading its superblock: it has no descriptor, and is in no mount table yet. */
function findMounter(name: string): { command: string; pid: number } | undefined {
  const mounters = allPids().filter((pid) => commandOf(pid) === 'mount');
  const pid = mounters.find((one) => readText(`/proc/${one}/cmdline`).includes(`${name}\0`)) ?? mounters[0];
  return pid === undefined ? undefined : { command: 'mount', pid };
}

export const searches = {
  findHolders,
  findMounter,
  areStillThere: (holders: readonly (readonly [loop: number, holder: Holder])[]): boolean[] =>
    holders.map(([loop, holder]) => isStillThere(loop, holder)),
  hasOpenForWriting: (pid: number, loop: number): boolean =>
    descriptorsOf(pid, matcher([loop])).some(([, { write }]) => write),
};

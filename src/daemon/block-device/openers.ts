/**
 * Who has a device open. Neither a loop device nor ublk tells its server about open and close, so /proc is looked at:
 * descriptors of processes, mounts in every mount namespace, swap space, and devices stacked on top. A device is known by its
 * number, whatever its node is called. This can wait for the device itself, and runs in a thread of the supervisor.
 */
import fs from 'node:fs';
import { blockDeviceAt } from '../../system/device-files';
import { unescapeMount } from '../../system/mount-table';
import { commandOf, type Holder } from './holders';
import { type KernelDevice, partitionsOf, sysfsFolder } from './kernel-device';
import { allLoops, loopFile, loopWritesFile } from './loop-device';
import { deviceOfMount, mountedDevices, mountedDevicesOfAll } from './mounted-devices';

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
function isLoopName(link: string): boolean {
  try {
    return /\/loop\d+$/.test(fs.readlinkSync(link));
  } catch {
    // Closed meanwhile: this answer makes the caller search again.
    return true;
  }
}

const allPids = (): readonly number[] =>
  list('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number);

/** Tells which of the devices a file is, or is a partition of. */
type Match = (file: string) => KernelDevice | undefined;
function matcher(devices: readonly KernelDevice[]): Match {
  const numbers = new Map(
    devices.flatMap((device) => {
      const folder = sysfsFolder(device);
      return ['', ...partitionsOf(device)].map(
        (name) => [readText(`${folder}/${name}/dev`).trim(), device] as const,
      );
    }),
  );
  return (file) => numbers.get(blockDeviceAt(file) ?? 'none');
}

function descriptor(pid: number, fd: string, match: Match): [KernelDevice, Holder] | undefined {
  const device = match(`/proc/${pid}/fd/${fd}`);
  if (device === undefined) return undefined;
  const flags = /^flags:\s*([0-7]+)$/m.exec(readText(`/proc/${pid}/fdinfo/${fd}`))?.[1];
  const bits = Number.parseInt(flags ?? '0', 8);
  if (flags === undefined || (bits & O_PATH) !== 0) return undefined;
  const [write, nonBlocking] = [(bits & O_ACCMODE) !== 0, (bits & O_NONBLOCK) !== 0];
  const holder = { command: commandOf(pid) ?? '?', pid, write, nonBlocking, fd };
  return [device, isLoopName(`/proc/${pid}/fd/${fd}`) ? { ...holder, isByLoopName: true } : holder];
}
const descriptorsOf = (pid: number, match: Match): [KernelDevice, Holder][] =>
  list(`/proc/${pid}/fd`).flatMap((fd) => {
    const found = descriptor(pid, fd, match);
    return found === undefined ? [] : [found];
  });

/** Swap space, and device mapper, RAID or loop devices on top. */
function usersInKernel(devices: readonly KernelDevice[], match: Match): [KernelDevice, Holder][] {
  const user = (device: KernelDevice | undefined, write: boolean): [KernelDevice, Holder][] =>
    device === undefined ? [] : [[device, { command: 'kernel', pid: 0, write, nonBlocking: false }]];
  const swaps = readText('/proc/swaps').match(/^\/\S+/gm) ?? [];
  return [
    ...allLoops().flatMap((upper) => {
      const below = match(loopFile(upper) ?? '');
      return user(below, below !== undefined && loopWritesFile(upper));
    }),
    ...swaps.flatMap((file) => user(match(unescapeMount(file)), true)),
    ...devices.flatMap((device) =>
      list(`${sysfsFolder(device)}/holders`).length > 0 ? user(device, true) : [],
    ),
  ];
}

/** udrbd's own processes have thousands of descriptors. They claim the block devices that they use, so the kernel tells of them. */
const isDaemon = (pid: number): boolean => /^(drbdd \/|udrbd-superviso)/.test(commandOf(pid) ?? '');

/** Holders of each device, in one pass over /proc. */
function findHolders(devices: readonly KernelDevice[]): Holder[][] {
  const found = new Map<KernelDevice, Holder[]>(devices.map((device) => [device, []]));
  const match = matcher(devices);
  const pids = allPids();
  const mounts = mountedDevicesOfAll(pids.map((pid) => `/proc/${pid}`));
  for (const pid of pids) {
    if (!isDaemon(pid))
      for (const [device, holder] of descriptorsOf(pid, match)) found.get(device)?.push(holder);
    for (const { device, write, point } of mounts.get(`/proc/${pid}`) ?? [])
      found.get(device)?.push({ command: 'mount', pid, write, nonBlocking: false, mountPoint: point });
  }
  for (const [device, holder] of usersInKernel(devices, match)) found.get(device)?.push(holder);
  return devices.map((device) => found.get(device) ?? []);
}

/** At a fraction of the cost of finding them. Each mount table and the list of loop devices are read once for all. */
function areStillThere(holders: readonly (readonly [device: KernelDevice, holder: Holder])[]): boolean[] {
  const tables = new Map<number, ReadonlySet<KernelDevice>>();
  const mountedFor = (pid: number) => new Set(mountedDevices(`/proc/${pid}`).map(({ device }) => device));
  const below = holders.flatMap(([device, { fd, mountPoint }]) =>
    (fd ?? mountPoint) === undefined ? device : [],
  );
  const usedByKernel = new Map(below.length === 0 ? [] : usersInKernel(below, matcher(below)));
  return holders.map(([device, { pid, fd, write, mountPoint }]) => {
    if (mountPoint !== undefined) return tables.getOrInsertComputed(pid, mountedFor).has(device);
    if (fd === undefined) return usedByKernel.has(device);
    // The descriptor's number may have been used again.
    return descriptor(pid, fd, matcher([device]))?.[1].write === write;
  });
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
  deviceOfMount: (pid: number, mountId: number): KernelDevice | undefined =>
    deviceOfMount(`/proc/${pid}`, mountId),
  areStillThere,
  hasOpenForWriting: (pid: number, device: KernelDevice): boolean =>
    descriptorsOf(pid, matcher([device])).some(([, { write }]) => write),
};

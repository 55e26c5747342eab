/**
 * Who has a device open. Neither a loop device nor ublk tells its server about open and close, so /proc is looked at:
 * descriptors of processes, mounts in every mount namespace, swap space, and devices stacked on top. A device is known by its
 * number, whatever its node is called. This can wait for the device itself, and runs in a thread of the supervisor.
 */
import fs from 'node:fs';
import { blockDeviceAt } from '../../system/device-files';
import { unescapeMount } from '../../system/mount-table';
import { commandOf, type Holder, usersAmong } from './holders';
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

/** Tells which of the devices has this `MAJOR:MINOR`, or a partition with it. */
type Match = (number: string | undefined) => KernelDevice | undefined;
function matcher(devices: readonly KernelDevice[]): Match {
  const numbers = new Map(
    devices.flatMap((device) => {
      const folder = sysfsFolder(device);
      return ['', ...partitionsOf(device)].map(
        (name) => [readText(`${folder}/${name}/dev`).trim(), device] as const,
      );
    }),
  );
  return (number) => numbers.get(number ?? 'none');
}

function descriptor(pid: number, fd: string, match: Match): [KernelDevice, Holder] | undefined {
  const device = match(blockDeviceAt(`/proc/${pid}/fd/${fd}`));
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

interface LoopOnDevice {
  readonly upper: number;
  /** Of the block device below it. */
  readonly number: string;
}
let lastLoops = { events: '', loops: [] as readonly LoopOnDevice[] };

/** The kernel counts its events, and sends one whenever a loop device is attached or detached: until then, hundreds need not be read again. */
function loopsOnDevices(): readonly LoopOnDevice[] {
  const events = readText('/sys/kernel/uevent_seqnum');
  if (events !== '' && events === lastLoops.events) return lastLoops.loops;
  const loops = allLoops().flatMap((upper) => {
    const number = blockDeviceAt(loopFile(upper) ?? '');
    return number === undefined ? [] : { upper, number };
  });
  lastLoops = { events, loops };
  return loops;
}

/** Swap space, and device mapper, RAID or loop devices on top. */
function usersInKernel(devices: readonly KernelDevice[], match: Match): [KernelDevice, Holder][] {
  const user = (device: KernelDevice | undefined, write: boolean): [KernelDevice, Holder][] =>
    device === undefined ? [] : [[device, { command: 'kernel', pid: 0, write, nonBlocking: false }]];
  const swaps = readText('/proc/swaps').match(/^\/\S+/gm) ?? [];
  return [
    ...loopsOnDevices().flatMap(({ upper, number }) => {
      const below = match(number);
      return user(below, below !== undefined && loopWritesFile(upper));
    }),
    ...swaps.flatMap((file) => user(match(blockDeviceAt(unescapeMount(file))), true)),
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
  const mounts = mountedDevicesOfAll(
    pids.map((pid) => `/proc/${pid}`),
    devices,
  );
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

export interface FoundOpener {
  readonly holders: readonly Holder[];
  /** A mount(8) whose file system is reading its superblock: it has no descriptor, and is in no mount table yet. */
  readonly mounter?: { readonly command: string; readonly pid: number };
}

/**
 * Who has made the first request to a device. All of /proc is searched only if it is none of `suspects`, who were seen to open the node,
 * and no mount(8) that names it.
 */
function findOpener(device: KernelDevice, name: string, suspects: readonly number[]): FoundOpener {
  const match = matcher([device]);
  const holdersAmong = (pids: readonly number[]): Holder[] =>
    pids.flatMap((pid) => (isDaemon(pid) ? [] : descriptorsOf(pid, match))).map(([, holder]) => holder);
  const seen = holdersAmong(suspects);
  if (usersAmong(seen).length > 0) return { holders: seen };
  const mounters = allPids().filter((pid) => commandOf(pid) === 'mount');
  const named = mounters.find((one) => readText(`/proc/${one}/cmdline`).includes(`${name}\0`));
  const [holders = []] = named === undefined ? findHolders([device]) : [holdersAmong([named])];
  const pid = holders.length > 0 ? undefined : (named ?? mounters[0]);
  return { holders, ...(pid !== undefined && { mounter: { command: 'mount', pid } }) };
}

/** For each device its writable mount in our own namespace, if it has one: no search finds a stronger holder. */
function writableMountsHere(devices: readonly KernelDevice[]): Holder[][] {
  const [mounts = []] = mountedDevicesOfAll(['/proc/self'], devices).values();
  const writable = new Map(
    mounts
      .filter(({ write }) => write)
      .toReversed()
      .map((one) => [one.device, one.point]),
  );
  return devices.map((device) => {
    const mountPoint = writable.get(device);
    return mountPoint === undefined
      ? []
      : [{ command: 'mount', pid: process.pid, write: true, nonBlocking: false, mountPoint }];
  });
}

export const searches = {
  findHolders,
  findOpener,
  writableMountsHere,
  deviceOfMount: (pid: number, mountId: number): KernelDevice | undefined =>
    deviceOfMount(`/proc/${pid}`, mountId),
  areStillThere,
  mountedHere: (): KernelDevice[] => mountedDevices('/proc/self').map(({ device }) => device),
  hasOpenForWriting: (pid: number, device: KernelDevice): boolean =>
    descriptorsOf(pid, matcher([device])).some(([, { write }]) => write),
};

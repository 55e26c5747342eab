/**
 * Who has a loop device open. A loop device does not tell its server about open and close, so /proc is looked at:
 * descriptors of processes, mounts in every mount namespace, swap space, and devices stacked on top.
 */
import fs from 'node:fs';
import { isUdev } from '../../engine/application-io';
import { allLoops, loopFile } from './loop-device';
import { loopOfNode, mountedLoops, mountedLoopsOfAll } from './mounted-loops';

export interface Holder {
  readonly command: string;
  readonly pid: number;
  readonly write: boolean;
  /** Opened with O_NDELAY. */
  readonly nonBlocking: boolean;
  /** Of a mounted file system, as its mount namespace names it. */
  readonly mountPoint?: string;
  /** Whether it is still there, at a fraction of the cost of finding it. */
  stillThere(): boolean;
}
/** A block device that is looked for: the loop device's number, and the node's base name. */
export interface Wanted {
  readonly loop: number;
  readonly name: string;
}

const O_ACCMODE = 3;
const O_NONBLOCK = 0o4000;
const PROC = '/proc';

function readText(file: string): string {
  try {
    return fs.readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
function readLink(file: string): string {
  try {
    return fs.readlinkSync(file);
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

/** The program by which the daemon has the page cache written back. */
export const FLUSHER = 'blockdev';

/** Neither udev's look nor a flush is a use: nobody waits for its end. */
export const usersAmong = (holders: readonly Holder[] = []): readonly Holder[] =>
  holders.filter(({ command, write }) => !isUdev(command) && (write || command !== FLUSHER));

export const commandOf = (pid: number | string): string | undefined =>
  readText(`${PROC}/${pid}/comm`).trimEnd() || undefined;

const allPids = (): readonly string[] => list(PROC).filter((name) => /^\d+$/.test(name));

/** Tells which of the wanted devices an open file is, from its name and a path that leads to it. */
function matcher(wanted: readonly Wanted[]): (name: string, file: string) => number | undefined {
  const names = new Map(
    wanted.flatMap(({ loop, name }) => [[name, loop] as const, [`loop${loop}`, loop] as const]),
  );
  return (name, file) => {
    const [, whole = '', partition] = /\/((?:drbd|loop)\d+)(p\d+)?(?: \(deleted\))?$/.exec(name) ?? [];
    // Only names of ours are looked at closer: stat of a file on our own FUSE mount would wait for ourselves.
    const loop = names.get(whole);
    if (loop === undefined) return undefined;
    return (partition === undefined ? loopOfNode(file) === loop : whole === `loop${loop}`) ? loop : undefined;
  };
}
function* descriptorsOf(pid: string, match: ReturnType<typeof matcher>): Generator<[number, Holder]> {
  for (const fd of list(`${PROC}/${pid}/fd`)) {
    const link = readLink(`${PROC}/${pid}/fd/${fd}`);
    const loop = match(link, `${PROC}/${pid}/fd/${fd}`);
    if (loop !== undefined) yield [loop, new Descriptor(pid, fd, link)];
  }
}

export const hasOpenForWriting = (pid: number, wanted: Wanted): boolean =>
  [...descriptorsOf(String(pid), matcher([wanted]))].some(([, { write }]) => write);

/** Holders of each wanted device, in one pass over /proc. Descriptors of the process `ignored` do not count. */
export function findHolders(
  wanted: readonly Wanted[],
  ignored?: number,
): ReadonlyMap<number, readonly Holder[]> {
  const found = new Map<number, Holder[]>(wanted.map(({ loop }) => [loop, []]));
  const match = matcher(wanted);
  const pids = allPids();
  const mounts = mountedLoopsOfAll(pids.map((pid) => `${PROC}/${pid}`));
  for (const pid of pids) {
    if (Number(pid) !== ignored)
      for (const [loop, holder] of descriptorsOf(pid, match)) found.get(loop)?.push(holder);
    for (const { loop, write, point } of mounts.get(`${PROC}/${pid}`) ?? [])
      found.get(loop)?.push(new Mount(pid, loop, write, point));
  }
  // A loop device on top claims nothing.
  for (const upper of allLoops()) {
    const file = loopFile(upper) ?? '';
    const write = (): boolean => readText(`/sys/block/loop${upper}/ro`).trim() !== '1';
    found.get(match(file, file) ?? -1)?.push(inKernel(write(), () => loopFile(upper) === file));
  }
  for (const { loop, name } of wanted) {
    const other = kernelUser(loop, name);
    if (other !== undefined) found.get(loop)?.push(other);
  }
  return found;
}

/** The mount(8) whose file system is reading its superblock: it has no descriptor, and is in no mount table yet. */
export function findMounter(name: string): { command: string; pid: number } | undefined {
  const mounters = allPids().filter((pid) => commandOf(pid) === 'mount');
  const pid = mounters.find((one) => readText(`${PROC}/${one}/cmdline`).includes(`${name}\0`)) ?? mounters[0];
  return pid === undefined ? undefined : { command: 'mount', pid: Number(pid) };
}

class Descriptor implements Holder {
  readonly pid: number;
  readonly command: string;
  readonly write: boolean;
  readonly nonBlocking: boolean;
  constructor(
    private readonly process: string,
    private readonly fd: string,
    private readonly link: string,
  ) {
    this.pid = Number(process);
    this.command = commandOf(process) ?? '?';
    const bits = openFlags(process, fd);
    this.write = (bits & O_ACCMODE) !== 0;
    this.nonBlocking = (bits & O_NONBLOCK) !== 0;
  }
  stillThere(): boolean {
    const { process, fd, link } = this;
    if (readLink(`${PROC}/${process}/fd/${fd}`) !== link) return false;
    // The number may have been used again.
    return ((openFlags(process, fd) & O_ACCMODE) !== 0) === this.write;
  }
}
function openFlags(process: string, fd: string): number {
  const text = readText(`${PROC}/${process}/fdinfo/${fd}`);
  return Number.parseInt(/^flags:\s*([0-7]+)$/m.exec(text)?.[1] ?? '0', 8);
}
class Mount implements Holder {
  readonly command = 'mount';
  readonly pid: number;
  readonly nonBlocking = false;
  constructor(
    private readonly process: string,
    private readonly loop: number,
    readonly write: boolean,
    readonly mountPoint: string,
  ) {
    this.pid = Number(process);
  }
  stillThere(): boolean {
    return mountedLoops(`${PROC}/${this.process}`).some(({ loop }) => loop === this.loop);
  }
}
/** Swap space, or a device mapper or RAID device on top. */
function kernelUser(loop: number, name: string): Holder | undefined {
  const present = (): boolean =>
    list(`/sys/block/loop${loop}/holders`).length > 0 ||
    readText(`${PROC}/swaps`)
      .split('\n')
      .some((line) => line.startsWith(`/dev/${name} `) || line.startsWith(`/dev/loop${loop} `));
  return present() ? inKernel(true, present) : undefined;
}
const inKernel = (write: boolean, stillThere: () => boolean): Holder => ({
  command: 'kernel',
  pid: 0,
  write,
  nonBlocking: false,
  stillThere,
});

/**
 * Whoever has claimed a device without showing in /proc: a file system on a partition, in another PID namespace, or
 * mounted nowhere any more. It is asked for again at every look.
 */
export const unseenClaimant = (write: boolean): Holder => inKernel(write, () => false);

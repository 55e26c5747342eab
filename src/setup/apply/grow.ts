/** Makes the disk, the device and its file system larger, while they are in use. */
import fs from 'node:fs';
import { errorText } from '../../program/system-error';
import { say } from '../../program/write-line';
import { isReserved } from '../../system/reserved-files';
import { type Cluster } from '../cluster';
import { sizeText } from '../join-notes';
import { contentsOf, extentOn } from '../join/disk-contents';
import { deviceOf, type Joining, mountsOf } from '../join/joining';
import { isInstalled, run } from '../../command/programs';
import { reserve } from '../join/reserve-space';
import { resourceState } from '../join/resource-state';
import { fileBytes } from '../log-size';
import { SetupError } from '../../command/setup-error';
import { isToReserve } from '../sparse-files';
import { roughSize } from '../../diagnosis/quantities';
import { type MountedFileSystem } from './node-messages';
import { zeroRange } from './zero-range';
import { claim } from '../claim/claim';

type CommandLine = readonly [program: string, ...words: string[]];

function growCommand(kind: string, device: string, folder: string): CommandLine | undefined {
  if (/^ext[34]$/.test(kind)) return ['resize2fs', device];
  if (kind === 'xfs') return ['xfs_growfs', folder];
  return kind === 'btrfs' ? ['btrfs', 'filesystem', 'resize', 'max', folder] : undefined;
}

const LEAST_BTRFS = 256 * 1024 ** 2;
const CAP_SYS_RESOURCE = 24n;

function mayResizeExt(): boolean {
  const [, effective = '0'] = /^CapEff:\s*(\w+)/m.exec(fs.readFileSync('/proc/self/status', 'latin1')) ?? [];
  return ((BigInt(`0x${effective}`) >> CAP_SYS_RESOURCE) & 1n) === 1n;
}

function obstacleTo(command: CommandLine | undefined, device: string, folder: string): string | undefined {
  if (command === undefined) return `grow the file system on ${folder} yourself.`;
  if (!isInstalled(command[0]))
    return `install ${command[0]} and apply again, to grow the file system on ${folder}.`;
  if (command[0] === 'resize2fs' && !mayResizeExt())
    return `the file system on ${folder} cannot grow while it is mounted, as root lacks CAP_SYS_RESOURCE here. Unmount it, and run: e2fsck -f ${device} && ${command.join(' ')}`;
  return undefined;
}

export function mountedFileSystem(
  { me, cluster: { size = Infinity } }: Joining,
  backingDevice: string,
): MountedFileSystem | undefined {
  const [mount] = mountsOf(me);
  if (mount === undefined) return undefined;
  const { kind, folder } = mount;
  const obstacle =
    kind === 'btrfs' && size <= LEAST_BTRFS
      ? `the btrfs on ${folder} keeps its size: Linux grows none to less than 256 MiB.`
      : obstacleTo(growCommand(kind, deviceOf(me), folder), deviceOf(me), folder);
  // The backing disk has the superblock too, and can be read without quorum.
  const bytes = backingDevice === '' ? undefined : extentOn(backingDevice, kind);
  return { kind, folder, obstacle, bytes: bytes ?? Number.MAX_SAFE_INTEGER };
}

/** A sparse file stays sparse when it grows. */
export const growsReserved = async (cluster: Cluster, disk: string): Promise<boolean> =>
  isToReserve(cluster, disk) && (await isReserved(disk)) && fs.statSync(disk).size < fileBytes(cluster);

/**
 * Leaves the space that the device is about to get all zeroes: it has held the old meta-data, and whatever a block
 * device brings. With its size fixed, DRBD moves the meta-data away, and lets nobody use that space yet.
 */
export async function growDisk({ cluster, me: { disk = '' } }: Joining, wanted: number): Promise<void> {
  const { name } = cluster;
  const size = fileBytes(cluster);
  const deviceBytes = async (): Promise<number> => (await resourceState(name))?.bytes ?? 0;
  const present = await deviceBytes();
  if (present === 0) throw new SetupError(`${name} is not up`);
  claim(name, { disk, isAttached: true });
  const status = fs.statSync(disk);
  if (await growsReserved(cluster, disk)) reserve(disk, status.size, size);
  else if (status.isFile() && status.size < size) run('truncate', '-s', sizeText(size), disk);
  run('drbdadm', 'resize', `--size=${present / 512}s`, name);
  const { metaData = [], dataEnd = 0 } = contentsOf(disk) ?? {};
  const start = metaData[0]?.start;
  if (start === undefined) throw new SetupError(`the meta-data have not moved to the end of ${disk}`);
  if (dataEnd > present)
    throw new SetupError(`the data on ${disk} are larger than ${name}; use drbdadm resize`);
  say(1, `# zero the new ${roughSize(wanted - present)} of ${disk}, where they are not zero already`);
  try {
    await zeroRange(disk, [present, Math.min(start, wanted)], async () => {
      if ((await deviceBytes()) !== present) throw new Error(`another command has resized ${name}`);
    });
  } catch (error) {
    throw new SetupError(`cannot zero the new space of ${disk}: ${errorText(error)}`);
  }
}

/** The new space is equal on all disks. A resync of it would leave one disk UpToDate: too few for quorum. */
export const resize = ({ cluster }: Joining): void =>
  run('drbdadm', 'resize', '--assume-clean', cluster.name);

export function growFileSystem({ me }: Joining): void {
  for (const { kind, folder } of mountsOf(me).slice(0, 1)) {
    const command = growCommand(kind, deviceOf(me), folder);
    if (command !== undefined) run(...command);
  }
}

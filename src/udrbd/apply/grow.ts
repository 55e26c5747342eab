/** Makes the disk file, the device and its file system larger, while they are in use. */
import fs from 'node:fs';
import { sizeText } from '../join-notes';
import { extentOn } from '../join/disk-contents';
import { deviceOf, type Joining, mountsOf } from '../join/joining';
import { isInstalled, run } from '../join/programs';
import { type MountedFileSystem } from './node-messages';

type CommandLine = readonly [program: string, ...words: string[]];

function growCommand(kind: string, device: string, folder: string): CommandLine | undefined {
  if (/^ext[34]$/.test(kind)) return ['resize2fs', device];
  if (kind === 'xfs') return ['xfs_growfs', folder];
  return kind === 'btrfs' ? ['btrfs', 'filesystem', 'resize', 'max', folder] : undefined;
}

const CAP_SYS_RESOURCE = 24n;

function mayResizeExt(): boolean {
  const [, effective = '0'] = /^CapEff:\s*(\w+)/m.exec(fs.readFileSync('/proc/self/status', 'latin1')) ?? [];
  return ((BigInt(`0x${effective}`) >> CAP_SYS_RESOURCE) & 1n) === 1n;
}

function obstacleTo(command: CommandLine | undefined, folder: string): string | undefined {
  if (command === undefined) return `grow the file system on ${folder} yourself.`;
  if (!isInstalled(command[0]))
    return `install ${command[0]} and apply again, to grow the file system on ${folder}.`;
  if (command[0] === 'resize2fs' && !mayResizeExt())
    return `the file system on ${folder} cannot grow while it is mounted, as root lacks CAP_SYS_RESOURCE here. Unmount it, and run ${command.join(' ')}.`;
  return undefined;
}

export function mountedFileSystem({ me }: Joining, backingDevice: string): MountedFileSystem | undefined {
  const [mount] = mountsOf(me);
  if (mount === undefined) return undefined;
  const { kind, folder } = mount;
  const obstacle = obstacleTo(growCommand(kind, deviceOf(me), folder), folder);
  // The backing disk has the superblock too, and can be read without quorum.
  const bytes = backingDevice === '' ? undefined : extentOn(backingDevice, kind);
  return { kind, folder, obstacle, bytes: bytes ?? Number.MAX_SAFE_INTEGER };
}

export function growFile({ cluster: { size = 0 }, me: { disk = '' } }: Joining): void {
  const status = fs.statSync(disk);
  if (status.isFile() && status.size < size) run('truncate', '-s', sizeText(size), disk);
}

/** A resync of the new space, which holds no data, would leave one disk UpToDate: too few for quorum. */
export const resize = ({ cluster }: Joining): void =>
  run('drbdadm', 'resize', '--assume-clean', cluster.name);

export function growFileSystem({ me }: Joining): void {
  for (const { kind, folder } of mountsOf(me).slice(0, 1)) {
    const command = growCommand(kind, deviceOf(me), folder);
    if (command !== undefined) run(...command);
  }
}

/** The file system on a resource that has never been used. */
import fs from 'node:fs';
import path from 'node:path';
import { runDirectoryPath } from '../../host-files/run-directory';
import { DiskState } from '../../contract/states';
import { besides, type Cluster } from '../cluster';
import { installedFile } from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import { contentsOf, looksUnused } from './disk-contents';
import { deviceOf, type Joining } from './joining';
import { formerFolder } from './mount-point';
import { insist, run } from '../../command/programs';
import { writeMark } from './put-file';
import { type ResourceState } from './resource-state';
import { emptyStamp } from './stamps';

/** It begins as a copy of what its mount point had. */
function makeExt4({ name, thin }: Cluster, device: string, folder: string): void {
  const { uid, gid } = fs.statSync(folder);
  const { files, mode } = formerFolder(name, folder);
  const owner = uid + gid === 0 ? '' : `,root_owner=${uid}:${gid}`;
  const copy = fs.readdirSync(files).length === 0 ? [] : ['-d', files];
  run('mkfs.ext4', '-q', '-E', `nodiscard${owner}`, ...copy, device);
  // In the superblock, so that it holds whoever mounts it: the files of the disks shrink when files are deleted.
  if (thin === true) run('tune2fs', '-o', 'discard', device);
  if (mode !== 0o755)
    run(
      'debugfs',
      '-w',
      '-R',
      `set_inode_field / mode 0${(fs.constants.S_IFDIR | mode).toString(8)}`,
      device,
    );
}

/** Neither mkfs can copy files with their owners on all systems, so the new file system is mounted for a moment. */
function fill({ name }: Cluster, device: string, folder: string): void {
  const { uid, gid } = fs.statSync(folder);
  const { files, mode } = formerFolder(name, folder);
  const script = 'mount "$1" "$2" && cp -a "$3/." "$2" && chown "$4" "$2" && chmod "$5" "$2" && umount "$2"';
  const place = path.join(runDirectoryPath(process.env), `fill-${name}`);
  fs.mkdirSync(place, { recursive: true });
  // In a namespace of its own, so that the mount ends with the command, however that ends.
  run(
    'unshare',
    '--mount',
    'sh',
    '-c',
    script,
    'sh',
    device,
    place,
    files,
    `${uid}:${gid}`,
    mode.toString(8),
  );
  fs.rmdirSync(place);
}

/** This disk was empty when it joined, is UpToDate, and shows no sign of use. */
export function isUnused({ cluster, me }: Joining, { disk, historyUuids, bytes }: ResourceState): boolean {
  if (me.disk === undefined || disk !== DiskState.UpToDate) return false;
  return historyUuids.includes(emptyStamp(cluster, me.id)) && looksUnused(me.disk, bytes);
}

/** While this file exists, what is on the disk without a signature is left from our own mkfs, which writes that last. */
const begunMark = (name: string): string => besides(installedFile(name), '.mkfs-begun');

/** While this file exists, our own file system lacks files of the mount point. Nobody has been told to use it. */
const copyMark = (name: string): string => besides(installedFile(name), '.copy-begun');

export const needsFileSystem = (joining: Joining, state: ResourceState): boolean =>
  fs.existsSync(copyMark(joining.cluster.name)) || lacksFileSystem(joining, state);

const lacksFileSystem = (joining: Joining, state: ResourceState): boolean =>
  isUnused(joining, state) ||
  (fs.existsSync(begunMark(joining.cluster.name)) && contentsOf(joining.me.disk ?? '')?.kinds.length === 0);

export async function makeFileSystemIfNone(
  joining: Joining,
  folder: string,
  state: ResourceState,
): Promise<void> {
  const {
    cluster: { name, filesystem = 'ext4' },
    me,
  } = joining;
  const [device, begun] = [deviceOf(me), begunMark(name)];
  if (needsFileSystem(joining, state)) {
    if (!fs.existsSync(device))
      throw new SetupError(
        `there is no ${device}: block devices need root, FUSE and loop devices; drbdd.log says which is missing`,
      );
    await insist('drbdadm', 'primary', name);
    try {
      // Only now can nobody else write.
      if (lacksFileSystem(joining, state)) {
        writeMark(begun);
        if (filesystem === 'ext4') makeExt4(joining.cluster, device, folder);
        else {
          writeMark(copyMark(name));
          run(`mkfs.${filesystem}`, '-q', '-f', '-K', device);
        }
      }
      if (fs.existsSync(copyMark(name))) fill(joining.cluster, device, folder);
      fs.rmSync(copyMark(name), { force: true });
    } finally {
      await insist('drbdadm', 'secondary', name);
    }
  }
  fs.rmSync(begun, { force: true });
}

/**
 * `losetup -l -O NAME,BACK-FILE` for LINSTOR's file pools. LINSTOR measures every file in that list, and fails if one is
 * not there. So this lists only the loop devices whose file can be found from here, which leaves out udrbd's own and the
 * kubelet's, and under the name that it has here: one that an earlier container attached has lost its folder.
 */
import fs from 'node:fs';
import { ioctl } from '../../system/device-files';
import { readMounts } from '../../system/mount-table';

const LOOP_GET_STATUS64 = 0x4c05;
/** struct loop_info64 begins with the device and the inode of the file. */
const INFO_WORDS = 29;
/** To open such a loop device is to open a DRBD device. */
const OF_UDRBD = /\/minor-\d+( \(deleted\))?$/;

function orNothing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

async function identityBehind(node: string): Promise<string | undefined> {
  const fd = orNothing(() => fs.openSync(node, 'r'));
  if (fd === undefined) return undefined;
  const info = new BigUint64Array(INFO_WORDS);
  const result = await ioctl(fd, LOOP_GET_STATUS64, info);
  fs.closeSync(fd);
  return result < 0 ? undefined : `${info[0]} ${info[1]}`;
}

function identityOf(file: string): string | undefined {
  const status = orNothing(() => fs.statSync(file, { bigint: true }));
  return status?.isFile() === true ? `${status.dev} ${status.ino}` : undefined;
}

/** Of file systems on a device: others may keep who asks waiting. */
const mountPoints = (): string[] =>
  readMounts().flatMap(({ source, point }) =>
    /^\/dev\/(?!drbd|fuse)./.test(source) && !/\s/.test(point) ? point : [],
  );

export async function loopList(): Promise<string> {
  const lines = ['NAME BACK-FILE'];
  const folders = ['', ...mountPoints()];
  for (const loop of fs.readdirSync('/sys/block').filter((name) => /^loop\d+$/.test(name))) {
    const name = orNothing(() => fs.readFileSync(`/sys/block/${loop}/loop/backing_file`, 'utf8').trimEnd());
    // LINSTOR cuts lines at blanks.
    if (name === undefined || OF_UDRBD.test(name) || /\s/.test(name)) continue;
    const candidates = folders
      .map((folder) => folder + name)
      .filter((file) => identityOf(file) !== undefined);
    const wanted = candidates.length > 0 ? await identityBehind(`/dev/${loop}`) : undefined;
    const found = candidates.find((file) => identityOf(file) === wanted);
    if (found !== undefined) lines.push(`/dev/${loop} ${found}`);
  }
  // Some versions of LINSTOR take what follows a last line break for a line.
  return lines.join('\n');
}

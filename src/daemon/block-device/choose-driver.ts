/** Which front end new block devices get. */
import fs from 'node:fs';
import os from 'node:os';
import { errorMessage } from '../../program/system-error';
import { readMounts } from '../../system/mount-table';
import { UBLK_CONTROL, UblkFeature, ublkFeatures } from '../../system/ublk';
import { type BlockDriver } from './block-device-settings';
import { NEEDED_FEATURES } from './ublk-block-device';

/** What the machine offers. */
export type UblkSupport = { readonly lack: string } | { readonly canGrow: boolean };

export async function ublkSupport(): Promise<UblkSupport> {
  const [major = 0, minor = 0] = os.release().split('.').map(Number);
  // Earlier ones cannot delete a device that is open, or do not recover reliably.
  if (major * 1000 + minor < 6012) return { lack: 'Linux is older than 6.12' };
  if (!fs.existsSync(UBLK_CONTROL)) return { lack: `${UBLK_CONTROL} does not exist (modprobe ublk_drv)` };
  // In a container's own /dev the nodes of new devices do not appear.
  if (readMounts().findLast(({ point }) => point === '/dev')?.type !== 'devtmpfs')
    return { lack: "/dev is not the kernel's devtmpfs" };
  try {
    const features = await ublkFeatures();
    if ((features & NEEDED_FEATURES) !== NEEDED_FEATURES) return { lack: 'ublk lacks user recovery' };
    return { canGrow: (features & UblkFeature.resize) !== 0 };
  } catch (error) {
    return { lack: errorMessage(error) };
  }
}

export type DriverChoice =
  /** `text` is for the log. */
  { readonly driver: BlockDriver; readonly text: string } | { readonly refusal: string };

/** Unless it is asked for, ublk is taken only where it costs users nothing that a loop device can do. */
export async function chooseDriver(
  wish: BlockDriver | 'auto',
  support: () => Promise<UblkSupport> = ublkSupport,
): Promise<DriverChoice> {
  const loop = (reason: string): DriverChoice => ({ driver: 'loop', text: `loop and FUSE: ${reason}` });
  if (wish === 'loop') return loop('UDRBD_BLOCK_DRIVER says so');
  const found = await support();
  if ('lack' in found)
    return wish === 'auto' ? loop(found.lack) : { refusal: `UDRBD_BLOCK_DRIVER is ublk, but ${found.lack}` };
  if (found.canGrow) return { driver: 'ublk', text: 'ublk' };
  const limit = 'before Linux 6.16 a ublk device cannot grow while it is in use';
  if (wish === 'ublk') return { driver: 'ublk', text: `ublk; ${limit}` };
  return loop(`${limit} (UDRBD_BLOCK_DRIVER=ublk accepts that)`);
}

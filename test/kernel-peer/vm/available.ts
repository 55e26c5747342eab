/** Whether this machine can boot a guest. Call these while tests are declared. */
import { areInstalled, reportMissing } from '../../programs';
import { type GuestImage, guestImage } from './guest-image';
import { QEMU } from './qemu-arguments';

const hasPrograms = (): boolean => areInstalled(QEMU, 'setpriv', 'apt-get', 'dpkg');

/** `build` downloads packages. */
export function imageIfPossible<Image>(build: () => Image): Image | undefined {
  if (!hasPrograms()) return undefined;
  try {
    return build();
  } catch (error) {
    reportMissing(`a download of Debian's kernel for amd64 (${String(error).trim()})`);
    return undefined;
  }
}

export const imageWithDrbd84 = (): GuestImage | undefined => imageIfPossible(guestImage);

/** No distribution ships DRBD 9, so its tests are skipped without UDRBD_KERNEL_MODULES, in CI too. */
export function imageWithDrbd9(suite: string): GuestImage | undefined {
  const modules = process.env.UDRBD_KERNEL_MODULES;
  if (modules !== undefined) return hasPrograms() ? guestImage(modules) : undefined;
  process.stderr.write(`SKIPPED (no UDRBD_KERNEL_MODULES, docs/internals/kernel-peer.md): ${suite}\n`);
  return undefined;
}

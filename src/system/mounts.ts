/** mount(2) and umount(2). They run on a thread: a FUSE file system may need the event loop to answer meanwhile. */
import { cFunction, checked } from './libc';

const [MS_NOSUID, MS_NODEV, MS_BIND] = [0x2, 0x4, 0x1000];
const [MNT_FORCE, MNT_DETACH, UMOUNT_NOFOLLOW] = [0x1, 0x2, 0x8];

const mount = cFunction<[string, string, string | null, number, string | null]>(
  'int mount(const char *, const char *, const char *, unsigned long, const char *)',
);
const umount2 = cFunction<[string, number]>('int umount2(const char *, int)');

export async function mountFuse(source: string, point: string, options: string): Promise<void> {
  checked(await mount.onThread(source, point, 'fuse', MS_NOSUID | MS_NODEV, options), 'mount', point);
}

export async function bindMount(source: string, point: string): Promise<void> {
  checked(await mount.onThread(source, point, null, MS_BIND, null), 'mount', point);
}

/** As `umount -l`. `abort` also ends a FUSE connection, whoever holds its descriptor: its users get errors. */
export async function detachMount(point: string, { abort = false } = {}): Promise<void> {
  const flags = MNT_DETACH | UMOUNT_NOFOLLOW | (abort ? MNT_FORCE : 0);
  checked(await umount2.onThread(point, flags), 'umount', point);
}

/** What a guest boots: Debian's kernel, and an initramfs with busybox, drbd-utils and a few modules. */
import fs from 'node:fs';
import path from 'node:path';
import { Cpio } from './cpio';
import { inLoadOrder, moduleInfo, readModule } from './modules';
import { fileOf, type GuestPackages, guestPackages, unpacked } from './packages';

const VIRTIO = ['virtio_pci', 'virtio_blk', 'virtio_net', 'virtio_console'];
const DRBD = ['crc32c_generic', 'drbd', 'drbd_transport_tcp', 'drbd_transport_lb-tcp'];
const TOOLS = ['drbdadm', 'drbdsetup', 'drbdmeta'];
const GLOBAL_COMMON = 'etc/drbd.d/global_common.conf';
const OF_DRBD_UTILS = [
  ...TOOLS.map((tool) => `sbin/${tool}`),
  'lib/drbd/drbdadm-84',
  'lib/drbd/drbdsetup-84',
];
const LOADER = 'lib/x86_64-linux-gnu/ld-linux-x86-64.so.2';

/** The cloud kernels have no 9p. */
export const STOCK_KERNELS = { '6.1': 'linux-image-amd64', '6.12': 'linux-image-6.12-amd64' } as const;
const FOR_HOST_FILES = ['9pnet_virtio', '9p', 'overlay'];

export interface BootImage {
  readonly kernel: string;
  readonly initramfs: Buffer;
}
export interface GuestImage extends BootImage {
  /** Debian's global_common.conf, without the usage counter, and with more time for commands than the usual 5 s. */
  readonly globalCommon: string;
}

function addScripts(archive: Cpio, script: string): void {
  for (const name of ['init', 'agent', script])
    archive.file(name, fs.readFileSync(path.join(__dirname, 'guest', name)));
}

function addPrograms(archive: Cpio, packages: GuestPackages): void {
  const copy = (from: string, name: string): void => archive.file(name, fs.readFileSync(fileOf(from, name)));
  copy(packages.busybox, 'bin/busybox');
  addScripts(archive, 'drbd-helper');
  for (const name of OF_DRBD_UTILS) copy(packages.drbdUtils, name);
  for (const name of ['lib/x86_64-linux-gnu/libc.so.6', LOADER]) copy(packages.libc, name);
  archive.link('lib64/ld-linux-x86-64.so.2', `/${LOADER}`);
}

function addModules(archive: Cpio, folders: readonly string[], wanted: readonly string[]): void {
  const modules = inLoadOrder(folders, [...VIRTIO, ...wanted]);
  for (const [name, module] of modules) archive.file(`modules/${name}.ko`, module);
  archive.file('modules/order', [...modules.keys()].join(' '));
}

/**
 * Debian's own DRBD 8.4, or the modules in the folder `drbd9` on the kernel that they were built for. Tools in that
 * folder replace Debian's.
 */
export function guestImage(drbd9?: string): GuestImage {
  const builtFor =
    drbd9 === undefined ? undefined : moduleInfo(readModule(path.join(drbd9, 'drbd.ko')), 'vermagic');
  const packages = guestPackages(builtFor?.split(' ')[0]);
  const modules = fileOf(packages.kernel, 'lib/modules');
  const [release = ''] = fs.readdirSync(modules);
  const own = drbd9 === undefined ? [] : [drbd9];
  const archive = new Cpio();
  for (const file of own.flatMap((folder) => TOOLS.map((tool) => path.join(folder, tool))))
    if (fs.existsSync(file)) archive.file(`sbin/${path.basename(file)}`, fs.readFileSync(file));
  const globalCommon = fs
    .readFileSync(fileOf(packages.drbdUtils, GLOBAL_COMMON), 'utf8')
    .replace(/usage-count \w+/, 'usage-count no')
    .replace(/^global \{/m, '$& cmd-timeout-short 120;');
  archive.file(GLOBAL_COMMON, globalCommon);
  addPrograms(archive, packages);
  addModules(archive, [path.join(modules, release, 'kernel'), ...own], DRBD);
  return {
    kernel: fileOf(packages.kernel, `boot/vmlinuz-${release}`),
    initramfs: archive.end(),
    globalCommon,
  };
}

/** A guest that has this machine's files, and so Node and udrbd, below /host. Boot it with `hostFiles`. `own`: another kernel's package, unpacked. */
export function stockImage(
  series: keyof typeof STOCK_KERNELS,
  wanted: readonly string[],
  own?: string,
): BootImage {
  const archive = new Cpio();
  addScripts(archive, 'host-files');
  const kernel = own ?? unpacked(STOCK_KERNELS[series]);
  const modules = fileOf(kernel, 'lib/modules');
  const [release = ''] = fs.readdirSync(modules);
  archive.file('bin/busybox', fs.readFileSync(fileOf(unpacked('busybox-static'), 'bin/busybox')));
  addModules(archive, [path.join(modules, release, 'kernel')], [...FOR_HOST_FILES, ...wanted]);
  return { kernel: fileOf(kernel, `boot/vmlinuz-${release}`), initramfs: archive.end() };
}

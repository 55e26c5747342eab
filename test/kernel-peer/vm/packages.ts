/** Debian's packages that a guest is made of: downloaded and unpacked into a cache, never installed. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';

const CACHE = path.join(__dirname, '../../../node_modules/.cache/kernel-vm');
/** The smallest kernel that has both DRBD and virtio. */
const STOCK_KERNEL = 'linux-image-cloud-amd64';

/** Folders with the unpacked packages. */
export interface GuestPackages {
  readonly kernel: string;
  readonly busybox: string;
  readonly drbdUtils: string;
  readonly libc: string;
}

const run = (program: string, args: readonly string[], cwd = CACHE): string =>
  execFileSync(program, args, { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'], timeout: 300_000 });

let ownLists: readonly string[] | undefined;

/** This machine's lists may be missing, or name a kernel that has left the archive. Lists of our own need no root. */
function withApt<T>(action: (options: readonly string[]) => T): T {
  try {
    return action(ownLists ?? []);
  } catch {
    const folder = path.join(CACHE, 'apt');
    for (const name of ['lists', 'archives'])
      fs.mkdirSync(path.join(folder, name, 'partial'), { recursive: true });
    ownLists = ['-o', `Dir::State::Lists=${folder}/lists`, '-o', `Dir::Cache=${folder}`];
    run('apt-get', [...ownLists, '-qq', 'update']);
    return action(ownLists);
  }
}

/** A name without a release stands for the newest one. */
function resolved(name: string, aptOptions: readonly string[]): string {
  if (!/^linux-image-([\d.]+-)?(cloud-)?amd64$/.test(name)) return name;
  const real = /Depends: (linux-image-\S+)/.exec(run('apt-cache', [...aptOptions, 'depends', name]))?.[1];
  if (real === undefined) throw new Error(`apt does not know ${name}`);
  return real;
}

/** The folder appears complete or not at all, also if several runs fill the cache at once. */
export function unpacked(name: string): string {
  const folder = path.join(CACHE, name);
  if (fs.existsSync(folder)) return folder;
  fs.mkdirSync(CACHE, { recursive: true });
  const work = fs.mkdtempSync(`${folder}.`);
  try {
    withApt((options) =>
      run(
        'apt-get',
        [...options, '-o', 'Acquire::Retries=3', '-qq', 'download', resolved(name, options)],
        work,
      ),
    );
    run('dpkg', ['-x', ...fs.readdirSync(work), 'root'], work);
    if (!fs.existsSync(folder)) fs.renameSync(path.join(work, 'root'), folder);
  } finally {
    fs.rmSync(work, { recursive: true, force: true });
  }
  return folder;
}

/** `release`: as `uname -r` prints it; without it, the kernel that Debian ships at the first call. */
export function guestPackages(release?: string): GuestPackages {
  return {
    kernel: unpacked(release === undefined ? STOCK_KERNEL : `linux-image-${release}`),
    busybox: unpacked('busybox-static'),
    drbdUtils: unpacked('drbd-utils'),
    libc: unpacked('libc6'),
  };
}

/** A file of a package, before or after Debian moved everything to /usr. */
export function fileOf(unpackedPackage: string, name: string): string {
  const found = ['', 'usr'].map((top) => path.join(unpackedPackage, top, name)).find(fs.existsSync);
  if (found === undefined) throw new Error(`${unpackedPackage} has no ${name}`);
  return found;
}

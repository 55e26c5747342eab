/** In the supervisor: each file system is frozen by a shell of its own, which thaws it when its input ends, so also if we die. */
import fs from 'node:fs';
import { failureOf, startProgram } from '../../program/run-to-end';
import { type Holder } from './holders';
import { type KernelDevice } from './kernel-device';
import { PROGRAM_ENVIRONMENT } from './run-program';

const O_PATH = 0o10000000;
/** By descriptor: the mount may be in a container that ends meanwhile. */
const SCRIPT = `trap '' HUP INT TERM PIPE
fsfreeze --freeze /proc/self/fd/3 || exit
echo; read -r _
exec fsfreeze --unfreeze /proc/self/fd/3`;
/** What fsfreeze says of a file system that somebody else has frozen, that cannot be frozen, and that is not frozen. */
const [IS_FROZEN, CANNOT_FREEZE, IS_THAWED] = [/resource busy/, /not supported/, /Invalid argument/];

type DeviceOfMount = (pid: number, mountId: number) => Promise<KernelDevice | undefined>;

/** A folder on the device. A mount point may be a file, or be covered by another file system, which must not be frozen. */
async function openFolder(
  device: KernelDevice,
  mounts: readonly Holder[],
  deviceOfMount: DeviceOfMount,
): Promise<fs.promises.FileHandle> {
  for (const { pid, mountPoint = '' } of mounts) {
    const flags = O_PATH | fs.constants.O_DIRECTORY;
    const folder = await fs.promises.open(`/proc/${pid}/root${mountPoint}`, flags).catch(() => undefined);
    if (folder === undefined) continue;
    const id = /^mnt_id:\s*(\d+)$/m.exec(fs.readFileSync(`/proc/self/fdinfo/${folder.fd}`, 'latin1'))?.[1];
    if ((await deviceOfMount(pid, Number(id)).catch(() => undefined)) === device) return folder;
    await folder.close();
  }
  throw new Error('its mount point is covered by another mount, or is not a directory');
}

class Freeze {
  /** False if this kind of file system cannot be frozen. */
  readonly frozen: Promise<boolean>;
  /** With what fsfreeze has complained of. */
  private readonly ended: Promise<string>;
  private readonly thawNow: () => void;

  constructor(folder: number) {
    const shell = startProgram(['/bin/sh', '-c', SCRIPT], {
      stdio: ['pipe', 'pipe', 'pipe', folder],
      env: PROGRAM_ENVIRONMENT,
      cwd: '/',
      detached: true,
    });
    this.thawNow = () => shell.stdin?.end();
    this.ended = failureOf(shell, 'fsfreeze').then((problem) => problem ?? '');
    this.frozen = new Promise((resolve, reject) => {
      shell.stdout?.on('data', () => resolve(true));
      void this.ended.then((said) =>
        IS_FROZEN.test(said) || CANNOT_FREEZE.test(said)
          ? resolve(IS_FROZEN.test(said))
          : reject(new Error(said)),
      );
    });
  }
  /** What somebody else has frozen stays so. */
  async thaw(): Promise<void> {
    this.thawNow();
    const [said, wasFrozen] = await Promise.all([this.ended, this.frozen.catch(() => false)]);
    if (wasFrozen && said !== '' && !IS_FROZEN.test(said) && !IS_THAWED.test(said)) throw new Error(said);
  }
}

const freezes = new Map<KernelDevice, Promise<Freeze>>();
/** Under way: ext4 writes when it is thawed, and so waits for as long as I/O is suspended. */
const thaws = new Map<KernelDevice, Promise<void>>();

/** False if this kind of file system cannot be frozen. Whatever the result, `thaw` has to follow. */
export async function freeze(
  device: KernelDevice,
  mounts: readonly Holder[],
  deviceOfMount: DeviceOfMount,
): Promise<boolean> {
  const formerThaw = thaws.get(device);
  const begin = async (): Promise<Freeze> => {
    await formerThaw?.catch(() => undefined);
    const folder = await openFolder(device, mounts, deviceOfMount);
    const begun = new Freeze(folder.fd);
    begun.frozen.catch(() => undefined);
    await folder.close();
    return begun;
  };
  const begun = freezes.get(device) ?? begin();
  freezes.set(device, begun);
  return (await begun).frozen;
}

/** Without `devices`: all. */
export async function thaw(devices: readonly KernelDevice[] = [...freezes.keys()]): Promise<void> {
  await Promise.all(devices.map(thawOne));
}
async function thawOne(device: KernelDevice): Promise<void> {
  const begun = freezes.get(device);
  if (begun === undefined) return thaws.get(device);
  freezes.delete(device);
  const thawed = begun
    .then(
      (one) => one.thaw(),
      () => undefined,
    )
    .finally(() => thaws.get(device) === thawed && thaws.delete(device));
  thaws.set(device, thawed);
  return thawed;
}

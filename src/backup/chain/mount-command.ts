/** `udrbd backup --mount`: the file system of a point, read-only and without a copy. Its journal is replayed into a scratch file. */
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { exitOf, runNow, startProgram } from '../../program/run-to-end';
import { shellWord } from '../../program/shell';
import { say } from '../../program/write-line';
import { isInstalled } from '../../command/programs';
import { SetupError } from '../../command/setup-error';
import { originOf } from '../description';
import { Guardian } from '../guardian';
import { checkForm, readWhole } from '../restore/check-image';
import { openBackup, type StoredImage } from '../restore/stored-backup';
import { type Chain, chainFileOf } from './chain';
import { createOverlay } from './qcow2';
import { wrongChecksum } from './read-points';

/** QEMU's own FUSE export is left out of the builds for RHEL. */
const SERVER = 'nbdfuse';
/** By libblkid's name. XFS refuses a second file system with the same UUID. */
const MOUNT_OPTIONS: Readonly<Record<string, string>> = { xfs: 'ro,nosuid,nodev,nouuid' };

/** Outlives the command. When the loop device has gone with the last unmount, it ends the server. $1: the scratch folder. */
const CLEAN_UP = `while [ "$(losetup --associated "$1/image")" ]; do sleep 1; done
umount --lazy "$1/image"; rm -rf -- "$1"`;

function must(...command: readonly [string, ...string[]]): string {
  const { exitCode, stdout, stderr, error } = runNow(command);
  if (exitCode !== 0) throw new SetupError(`${command[0]} has failed: ${error?.message ?? stderr.trim()}`);
  return stdout.trim();
}

function requireMountable(chain: Chain, image: StoredImage): void {
  const { name, volume = 0, contents } = image;
  const point = chainFileOf(name)?.point ?? '';
  chain.filesOf(point, volume);
  checkForm({ ...image, described: undefined }, undefined);
  for (const warning of [chain.damageOf(point) ?? [], image.described?.warnings ?? []].flat())
    say(2, `Warning: ${warning}`);
  if (contents.kind === undefined || /^(gpt|dos|crypto_LUKS|LVM2_member|swap)$/.test(contents.kind))
    throw new SetupError(
      `${name} has ${contents.text}, not a file system. Look into it with 'qemu-nbd --snapshot --connect /dev/nbd0 ${shellWord(name)}'`,
    );
  // The kernel could take the copy for a device of the original.
  if (contents.kind === 'btrfs' && fs.existsSync(`/sys/fs/btrfs/${contents.uuid}`))
    throw new SetupError('the same btrfs is mounted on this machine: mount the backup on another one');
}

/** Resolves when FOLDER/image is the point's image. The server holds `lock`, so that the point is not merged away. */
async function serve(folder: string, lock: number | undefined): Promise<void> {
  const place = (name: string): string => path.join(folder, name);
  fs.writeFileSync(path.join(folder, 'image'), '', { mode: 0o600 });
  const log = fs.openSync(path.join(folder, 'log'), 'w', 0o600);
  const server = startProgram(
    [
      SERVER,
      '--pidfile',
      place('pid'),
      place('image'),
      '--socket-activation',
      'qemu-nbd',
      '-f',
      'qcow2',
      place('overlay.qcow2'),
    ],
    { stdio: ['ignore', 'ignore', log, lock ?? 'ignore'], detached: true, cwd: '/' },
  );
  const ended = exitOf(server).then(() => true);
  while (!fs.existsSync(path.join(folder, 'pid')))
    if ((await Promise.race([ended, pause(10)])) === true)
      throw new SetupError(
        `${SERVER} has failed: ${fs.readFileSync(path.join(folder, 'log'), 'utf8').trim()}`,
      );
}

/** The checksum is of the whole image, and a file system hands out whatever it reads. */
async function requireUndamaged(image: StoredImage): Promise<void> {
  if ((await readWhole(image)).checksum !== image.described?.checksum)
    throw new SetupError(
      `${wrongChecksum(image.name)}. 'udrbd backup --check' finds a good point. With --unchecked this one is mounted, and files in it may be wrong`,
    );
}

interface MountOptions {
  readonly scratch: string;
  readonly unchecked?: boolean;
}

export async function mountPoint(
  given: string,
  target: string,
  { scratch, unchecked }: MountOptions,
): Promise<void> {
  if (process.geteuid?.() !== 0) throw new SetupError('mounting a backup needs root');
  if (!isInstalled(SERVER))
    throw new SetupError(
      `mounting a backup needs ${SERVER}: install libnbd-bin (Debian, Ubuntu) or nbdfuse (RHEL, SUSE)`,
    );
  const { chain, images, description } = await openBackup(given);
  const [image, another] = images;
  if (chain === undefined || image === undefined || description === undefined)
    throw new SetupError(
      `${given} is not a chain or one of its points. Mount a copy of a raw image with 'mount -o loop'`,
    );
  if (another !== undefined)
    throw new SetupError(
      `that point has ${images.length} volumes. Name the file of one, such as ${image.name}`,
    );
  requireMountable(chain, image);
  if (unchecked !== true) await requireUndamaged(image);
  const folder = fs.mkdtempSync(path.join(path.resolve(scratch), 'udrbd-mount-'));
  const guardian = new Guardian(CLEAN_UP, [folder]);
  try {
    createOverlay(path.join(folder, 'overlay.qcow2'), image.name);
    await serve(folder, chain.lockForReading());
    const sectors = String(image.described?.sectorSize);
    const loop = must('losetup', '--find', '--show', '--sector-size', sectors, path.join(folder, 'image'));
    try {
      must(
        'mount',
        '-o',
        MOUNT_OPTIONS[image.contents.kind ?? ''] ?? 'ro,nosuid,nodev',
        loop,
        path.resolve(target),
      );
    } finally {
      // While it is mounted, this takes effect at the unmount.
      must('losetup', '--detach', loop);
    }
  } catch (error) {
    await guardian.cleanUp();
    throw error;
  }
  say(1, `The backup of ${originOf(description)} is mounted read-only on ${target}.`);
  say(
    1,
    `Run 'umount ${shellWord(target)}' when you are done. Until then --keep merges no points of this chain.`,
  );
}

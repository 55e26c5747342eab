/**
 * Serves a /proc that has /proc/drbd, for programs that look for the kernel module there. bin/with-proc-drbd starts it and
 * puts it over /proc for one program. It ends when it is unmounted, and unmounts itself when neither the daemon nor a user is left.
 */
import fs from 'node:fs';
import path from 'node:path';
import { runToEnd } from '../../program/run-to-end';
import { isServed } from '../../host-files/host-lock';
import { runDirectoryPath } from '../../host-files/run-directory';
import { bindMount } from '../../system/mounts';
import { helperParameterPath } from '../module-files/helper-parameter';
import { blockFolder } from './block-folder';
import { FolderView, type OwnFile } from './folder-view';
import { moduleFolder } from './module-folder';

/** As `cat /proc/drbd` shows it. */
async function procDrbd(directory: string): Promise<string> {
  const program = path.resolve(__dirname, '../bin/drbdsetup');
  const env = { ...process.env, UDRBD_RUN_DIR: directory };
  const { exitCode, stdout, stderr } = await runToEnd([program, 'proc-drbd'], { env });
  if (exitCode !== 0) throw new Error(`drbdsetup proc-drbd: ${stderr}`);
  return stdout;
}

/** The names are those that `modprobe drbd` brings. */
function ownFiles(directory: string, real: string): ReadonlyMap<string, OwnFile> {
  const exists = (): boolean => isServed(directory);
  const modules = async (): Promise<string> =>
    `drbd 0 0 - Live 0x0000000000000000\n${await fs.promises.readFile(`${real}/modules`, 'utf8').catch(() => '')}`;
  return new Map([
    ['drbd', { exists, text: () => procDrbd(directory) }],
    ['modules', { exists, text: modules }],
  ]);
}

/** Another name for a folder of the kernel's, where it can be reached while ours is mounted over it. */
async function keepReal(folder: string, name: string): Promise<void> {
  fs.mkdirSync(name, { recursive: true, mode: 0o755 });
  if (fs.readdirSync(name).length === 0) await bindMount(folder, name);
}

/** Milliseconds. */
const LOOK = 3000;
const MOUNTS = ['real', 'real-block', 'real-module', 'view', 'block', 'module'];

function hasViewAsProc(pid: string): boolean {
  try {
    return /^udrbd-proc \/proc /m.test(fs.readFileSync(`/proc/${pid}/mounts`, 'latin1'));
  } catch {
    return false;
  }
}
const isInUse = (): boolean =>
  fs.readdirSync('/proc').some((name) => /^\d+$/.test(name) && hasViewAsProc(name));

async function main(): Promise<void> {
  const directory = runDirectoryPath(process.env);
  // Beside the run directory, which is for its owner only: all users may read /proc/drbd.
  const folder = `${directory}-proc`;
  const at = (name: string): string => `${folder}/${name}`;
  const real = at('real');
  await keepReal('/proc', real);
  await keepReal('/sys/block', at('real-block'));
  await keepReal('/sys/module', at('real-module'));
  for (const name of ['view', 'block', 'module']) fs.mkdirSync(at(name), { recursive: true, mode: 0o755 });
  process.title = `udrbd-proc ${folder}`;
  const end = (): never => process.exit(0);
  const devices = process.env.UDRBD_DEVICE_DIR ?? '/dev';
  await FolderView.mount(at('block'), blockFolder(at('real-block'), devices), new Map(), end);
  const isLoaded = (): boolean => isServed(directory);
  const modules = moduleFolder(at('real-module'), at('drbd'), helperParameterPath(directory), isLoaded);
  await FolderView.mount(at('module'), modules, new Map(), end);
  const behind = {
    names: () => fs.readdirSync(real, 'latin1'),
    target: (name: string) => fs.lstatSync(`${real}/${name}`, { throwIfNoEntry: false }) && `${real}/${name}`,
  };
  const view = await FolderView.mount(at('view'), behind, ownFiles(directory, real), end);
  let requests = 0;
  setInterval(() => {
    // A program that is being started has just looked into the view, and has not mounted it yet.
    const isIdle = requests === view.requests;
    requests = view.requests;
    if (isIdle && !isLoaded() && !isInUse())
      void runToEnd(['flock', at('lock'), 'umount', '--lazy', ...MOUNTS.map(at)], {});
  }, LOOK);
  // Who waits for it reads this line.
  fs.writeSync(1, 'ready\n');
}

main().catch((error: unknown) => {
  fs.writeSync(2, `${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
});

/** The steps that run on the node itself, in the namespaces of its process 1, as a program of the release in question. */
import fs from 'node:fs';
import path from 'node:path';
import { connectToDaemon } from '../../channel/client';
import { isServed } from '../../host-files/host-lock';
import { runningPid } from '../../host-files/run-directory';
import { isSuccess } from '../../contract/codes';
import { votesFolderOf } from '../../host-files/votes/vote-files';
import { isModuleLoaded, RUN_DIRECTORY, say, SYSTEM_PATH } from '../node-facts';
import { OWN_ROOT, releasesIn } from '../release';
import { plainProcess } from './plain-process';
import { type Service } from './service';
import { loadStorageModules } from './storage-modules';
import { hasSystemd, isPackageInstalled, systemdService } from './systemd-service';

const NODE_PROGRAM = `${OWN_ROOT}/bin/node`;

const currentIn = (directory: string): string => path.join(directory, 'current');
const service = (): Service => (hasSystemd() ? systemdService : plainProcess);
const connect = (): ReturnType<typeof connectToDaemon> =>
  connectToDaemon({ env: { UDRBD_RUN_DIR: RUN_DIRECTORY }, start: false });

/** The folder whose Node runs the daemon; undefined if none runs. The link `current` may lag behind it. */
function runningRelease(): string | undefined {
  if (!isServed(RUN_DIRECTORY)) return undefined;
  const pid = runningPid(RUN_DIRECTORY);
  if (pid === undefined) throw new Error('The daemon is just starting or ending.');
  return path.resolve(fs.readlinkSync(`/proc/${pid}/exe`), '../..');
}
const isForeign = (running: string | undefined): boolean =>
  isPackageInstalled() || (running !== undefined && path.dirname(running) !== path.dirname(OWN_ROOT));

function environmentOf(directory: string, settings: readonly string[]): Record<string, string> {
  const pairs = settings.map((setting) => {
    const [, name, value] = /^([A-Za-z_]\w*)=(.*)$/.exec(setting) ?? [];
    if (name === undefined || value === undefined)
      throw new Error(`The setting ${JSON.stringify(setting)} is not NAME=VALUE on one line.`);
    return [name, value] as const;
  });
  return {
    PATH: `${currentIn(directory)}/bin:${SYSTEM_PATH}`,
    ...Object.fromEntries(pairs),
    UDRBD_RUN_DIR: RUN_DIRECTORY,
    UDRBD_BLOCK_DEVICES: 'yes',
    UDRBD_METRICS: 'socket',
  };
}

function checkExecutable(directory: string): void {
  try {
    fs.accessSync(NODE_PROGRAM, fs.constants.X_OK);
  } catch {
    throw new Error(`The node must allow programs in ${directory} (the chart's value 'directory').`);
  }
}

/** Makes this release the one that runs, now and after a boot. Throws why not; a running daemon then stays as it is. */
export async function installHere(directory: string, settings: readonly string[]): Promise<void> {
  checkExecutable(directory);
  const environment = environmentOf(directory, settings);
  const running = runningRelease();
  if (isForeign(running))
    throw new Error(
      'This node has another installation of udrbd. Remove it, or keep this chart off the node.',
    );
  if (running === undefined && isModuleLoaded())
    throw new Error(
      'The DRBD kernel module is loaded. Drain this node, take its resources down, and unload it.',
    );
  loadStorageModules();
  const isUpgrade = running !== undefined && running !== OWN_ROOT;
  if (isUpgrade) await reload();
  const current = currentIn(directory);
  fs.rmSync(`${current}.new`, { force: true });
  fs.symlinkSync(path.join('releases', path.basename(OWN_ROOT)), `${current}.new`);
  fs.renameSync(`${current}.new`, current);
  service().define(current, environment);
  if (running === undefined) service().start(current, environment);
  // The supervisor may not have left the former release yet.
  if (isUpgrade) removeReleasesBut([OWN_ROOT, running]);
  const how = isUpgrade ? `reloaded from ${path.basename(running)}` : running ? 'unchanged' : 'started';
  say(`udrbd ${path.basename(OWN_ROOT)} runs on this node: ${how}`);
}

async function reload(): Promise<void> {
  const client = await connect();
  const reply = await client.reload([NODE_PROGRAM, `${OWN_ROOT}/bin/drbdd`]).finally(() => client.close());
  if (reply.infoTexts.length > 0 || !isSuccess(reply.code))
    throw new Error(`The running daemon keeps serving. ${reply.infoTexts.join(' ')}`);
}

/** Renamed first, so that a partly deleted release is never run. Programs that are exiting may still write their caches into it. */
function discard(folder: string): void {
  const remove = (): void => fs.rmSync(`${folder}.old`, { recursive: true, force: true, maxRetries: 5 });
  remove();
  if (fs.existsSync(folder)) fs.renameSync(folder, `${folder}.old`);
  remove();
}

function removeReleasesBut(kept: readonly string[]): void {
  const releases = path.dirname(OWN_ROOT);
  for (const folder of fs.readdirSync(releases).map((name) => path.join(releases, name)))
    if (!kept.includes(folder)) discard(folder);
}

/** Removes what `installHere` and the daemon have made, and nothing else. Throws while resources are up. */
export async function uninstallHere(directory: string): Promise<void> {
  const running = runningRelease();
  if (!isForeign(running)) {
    if (running !== undefined) await refuseIfInUse();
    await service().remove();
    for (const folder of [RUN_DIRECTORY, votesFolderOf({ UDRBD_RUN_DIR: RUN_DIRECTORY })])
      fs.rmSync(folder, { recursive: true, force: true });
  }
  fs.rmSync(currentIn(directory), { force: true });
  discard(releasesIn(directory));
  if (fs.readdirSync(directory).length === 0 && !isMountPoint(directory)) fs.rmdirSync(directory);
  say('udrbd is removed from this node');
}

const isMountPoint = (folder: string): boolean => fs.statSync(folder).dev !== fs.statSync(`${folder}/..`).dev;

async function refuseIfInUse(): Promise<void> {
  const client = await connect();
  const resources = await client.dump().finally(() => client.close());
  if (resources.length > 0)
    throw new Error(`Resources are up: ${resources.map(({ name }) => name).join(', ')}`);
}

/** The program drbdd. */
import fs from 'node:fs';
import os from 'node:os';
import { Command, Option } from 'commander';
import { broughtBack } from '../host-files/brought-back';
import { connectToDaemon } from '../channel/client';
import { ControlError } from '../program/control-error';
import { ANOTHER_SERVES, daemonCommand, STARTS_ONLY } from '../channel/start-daemon';
import { isSuccess } from '../contract/codes';
import { errorMessage } from '../program/system-error';
import { readIsTrusted } from '../program/trusted-network';
import { votesFolderOf } from '../host-files/votes/vote-files';
import {
  ensureRunDirectory,
  hostName,
  logFilePath,
  runDirectoryPath,
  runningPid,
} from '../host-files/run-directory';
import {
  type BlockDeviceChoice,
  type BlockDeviceSettings,
  chooseBlockDevices,
  whatIsMissing,
} from './block-device/block-device-settings';
import { chooseDriver } from './block-device/choose-driver';
import { requestTimeoutWarning } from './block-device/request-timeouts';
import { Daemon } from './daemon';
import { enlargeThreadPool } from './disk/thread-share';
import { DaemonLog } from './logs/daemon-log';
import { readStopWait } from './exports/last-users';
import { readNetworkSettings } from './nbd/network-settings';
import { becomeIoFlusher, protectMemory } from './process/memory-protection';
import { becomeSupervisorIfMain } from './process/main-process';
import { readResyncLimit } from './module-files/resync-limit';
import { notify, ServiceManager } from './process/service-manager';
import { standFor } from './process/stand-by';
import { leaveDaemonRunning } from './process/unit-restart';
import { applySettings, settingsWords } from './restart/new-settings';
import { acceptFrom, readPredecessor } from './restart/inheritance';
import { SupervisorLink } from './restart/supervisor-link';
import { TRIAL_ANSWER } from './restart/trial-start';
import { readRestartWait } from './restart/restarts';
import { ownHelper } from './handlers/handler-programs';
import { ENVIRONMENT_HELP } from './process/environment-help';
import { followMemoryLimit } from './process/memory-limit';
import { FIRST_WORKER, workerFolder } from '../host-files/worker-files';
import { leaveSession } from '../system/processes';
import { StopSignals } from './process/stop-signals';
import { readWorkers } from './workers/worker-count';

declare const __UDRBD_VERSION__: string | undefined;
const release = typeof __UDRBD_VERSION__ === 'string' ? __UDRBD_VERSION__ : 'unknown';

/** Exit codes as sysexits.h has them. */
const EX_SOFTWARE = 70;
const EX_CONFIG = 78;

interface Options {
  readonly detach?: boolean;
  readonly reload?: boolean;
  readonly applySettings?: boolean;
  readonly settings?: string;
  readonly beforeStop?: string;
  readonly trial?: boolean;
  readonly worker?: string;
  readonly verbose?: boolean;
}

/** Milliseconds that the end waits for a write of the log, so that the last lines stay in order. */
const LOG_PATIENCE = 5000;

const describe = (error: unknown): string =>
  error instanceof Error ? (error.stack ?? error.message) : String(error);

function say(text: string): void {
  try {
    fs.writeSync(2, `${text}\n`);
  } catch {
    // Nobody listens.
  }
}

/** An error of our own: the engine's state cannot be trusted, so nothing more is acknowledged. */
function dieOf(log: DaemonLog, error: unknown): never {
  for (const line of log.recent().slice(-50)) log.write('notice', `before: ${line.trimEnd()}`);
  log.write('alert', `drbdd exits after an internal error: ${describe(error)}`);
  process.exit(EX_SOFTWARE);
}

function openLog(directory: string, options: Options): DaemonLog {
  const log = new DaemonLog({
    file: logFilePath(directory),
    toStandardError: true,
    verbose: options.verbose === true,
    kernelLog: process.env.UDRBD_KERNEL_LOG,
  });
  process.on('exit', () => log.writeRest());
  process.on('uncaughtException', (error) => dieOf(log, error));
  process.on('unhandledRejection', (error) => dieOf(log, error));
  return log;
}

/** Undefined: none. */
async function blockDevicesOf(
  choice: BlockDeviceChoice,
  log: DaemonLog,
): Promise<BlockDeviceSettings | undefined> {
  if (choice.kind === 'refused') throw new ControlError('not-permitted', choice.reason);
  if (choice.kind === 'off') {
    if (choice.reason !== undefined) log.write('info', `drbdd makes no block devices: ${choice.reason}`);
    return undefined;
  }
  const found = await chooseDriver(choice.driver);
  if ('refusal' in found) throw new ControlError('not-permitted', found.refusal);
  log.write('info', `drbdd makes block devices with ${found.text}`);
  const timeouts = found.driver === 'loop' ? requestTimeoutWarning() : undefined;
  if (timeouts !== undefined) log.write('warning', timeouts);
  return { deviceDirectory: choice.deviceDirectory, driver: found.driver };
}

async function serve(options: Options): Promise<void> {
  const { env } = process;
  const isTrial = options.trial === true;
  if (options.settings !== undefined) applySettings(options.settings, env, isTrial);
  const number = Number(options.worker ?? FIRST_WORKER);
  const isFirst = number === FIRST_WORKER;
  const flags = [
    ...(options.verbose === true ? ['--verbose'] : []),
    ...(isFirst ? [] : ['--worker', String(number)]),
  ];
  const command = [...daemonCommand({}), ...flags];
  const directory = runDirectoryPath(env);
  ensureRunDirectory(directory);
  const predecessor = readPredecessor(env);
  const { inheritance, control, isSupervised } = predecessor;
  const choice = chooseBlockDevices(env, directory, whatIsMissing);
  readWorkers(env.UDRBD_WORKERS);
  if (!isFirst) leaveSession();
  else if (!isTrial && !isSupervised && inheritance === undefined) becomeSupervisorIfMain(directory, command);
  if (!isTrial && choice.kind === 'on') becomeIoFlusher(command, predecessor.descriptors);
  acceptFrom(predecessor, env);
  enlargeThreadPool();
  followMemoryLimit(directory);
  const isInForeground = env.UDRBD_STARTED_BY === undefined && !isSupervised;
  const startedByCommand = env.UDRBD_STARTED_BY === 'command';
  delete env.UDRBD_STARTED_BY;
  const environment = { ...env };
  const nodeName = hostName(env, os.hostname);
  process.title = `drbdd ${workerFolder(directory, number)}`;
  process.umask(0o077);
  const log = openLog(directory, options);
  const signals = new StopSignals(isFirst);
  const blockDevices = await blockDevicesOf(choice, log);
  const [wait, stopWait] = [readRestartWait(env.UDRBD_RESTART_WAIT), readStopWait(env.UDRBD_STOP_WAIT)];
  const worker = {
    pid: process.pid,
    command,
    environment,
    wait,
    deviceDirectory: blockDevices?.deviceDirectory,
  };
  const supervisor = new SupervisorLink(directory, number, worker, log);
  const daemon = await Daemon.start({
    ...{ directory, worker: number, command, nodeName, release, log, blockDevices, supervisor, control },
    lack: choice.kind === 'off' ? choice.reason : undefined,
    helper: env.UDRBD_USERMODE_HELPER ?? ownHelper(directory, env)?.launcher ?? 'disabled',
    nbdAddress: readNetworkSettings(env),
    resyncLimit: readResyncLimit(env.UDRBD_MAX_PARALLEL_RESYNCS),
    votesDirectory: votesFolderOf(env),
    trustsNetwork: readIsTrusted(env),
    faultDirectory: env.UDRBD_MODULE_PARAMETERS,
    debugDirectory: env.UDRBD_DEBUG_DIRECTORY,
    restart: { wait, inheritance, isTrial, startedByCommand, options: flags, environment },
    onFault: (error) => dieOf(log, error),
  });
  if (isTrial) {
    fs.writeSync(1, TRIAL_ANSWER);
    process.exit(0);
  }
  if (daemon === undefined)
    return isFirst ? yieldTo(directory, log, isInForeground) : process.exit(ANOTHER_SERVES);
  const name = isFirst ? 'drbdd' : `worker ${number} of drbdd`;
  log.write('info', `${name} ${release} serves ${nodeName} in ${directory}, pid ${process.pid}`);
  if (blockDevices !== undefined) protectMemory(log);
  const serviceManager = env.NOTIFY_SOCKET ? new ServiceManager(supervisor.services.notify, log) : undefined;
  serviceManager?.ready();
  log.write('info', `${name} ends: ${await signals.first}`);
  const onWaiting = (text: string): void => serviceManager?.stopping(text);
  const stubborn = await daemon.stop({ wait: stopWait, hurry: signals.second, log, onWaiting });
  if (isFirst && stubborn.length > 0) log.write('error', `drbdd could not take down: ${stubborn.join(', ')}`);
  log.write('info', `${name} ended`);
  const status = stubborn.length > 0 ? 1 : 0;
  supervisor.ending(status);
  await log.written(LOG_PATIENCE);
  process.exit(status);
}

/** Another daemon serves the run directory. A service stands for it, and so does what is started in place of a worker that was killed. */
async function yieldTo(directory: string, log: DaemonLog, isInForeground: boolean): Promise<void> {
  const { NOTIFY_SOCKET: socket } = process.env;
  if (!socket && !(isInForeground && broughtBack(directory).length > 0)) {
    say(`drbdd: another daemon serves ${directory}`);
    process.exitCode = ANOTHER_SERVES;
    return;
  }
  const other = `the daemon with pid ${runningPid(directory) ?? 'unknown'}`;
  say(
    `drbdd: ${other} serves this host already; the service stands for it: it passes a stop request on, and exits with that daemon`,
  );
  const serviceManager = socket ? new ServiceManager(async (text) => notify(socket, text), log) : undefined;
  serviceManager?.ready();
  const asked = await standFor(directory, () => serviceManager?.stopping(`waits for ${other}`));
  // Else a service manager starts a daemon of its own now.
  process.exit(asked ? 0 : 1);
}

async function reload(withSettings: boolean): Promise<void> {
  const command = [...daemonCommand(process.env), ...(withSettings ? settingsWords(process.env) : [])];
  const client = await connectToDaemon({ env: process.env, start: false });
  const reply = await client.reload(command).catch((error: unknown) => {
    if (!errorMessage(error).startsWith('invalid control message')) throw error;
    const advice = 'Stop using its devices, then stop and start the daemon.';
    return {
      code: 0,
      infoTexts: [`The running daemon is from a release that cannot be reloaded. ${advice}`],
    };
  });
  client.close();
  for (const text of reply.infoTexts) say(`drbdd: ${text}`);
  if (reply.infoTexts.length > 0 || !isSuccess(reply.code)) process.exitCode = 1;
}

async function beforeStop(unit: string): Promise<void> {
  if (!(await leaveDaemonRunning(unit, process.env))) return;
  say('drbdd: resources are up, so the daemon is reloaded in place of a restart');
  await reload(true);
}

async function detach(): Promise<void> {
  const client = await connectToDaemon({ env: { ...process.env, ...STARTS_ONLY }, start: true });
  client.close();
}

async function main(): Promise<void> {
  const program = new Command('drbdd')
    .description('The daemon of a udrbd host: does what the kernel module does for DRBD.')
    .version(release)
    .option('-d, --detach', 'run in the background; returns when the daemon listens')
    .option('--reload', 'replace the running daemon by this program; devices stay in use')
    .option('--apply-settings', "with --reload: the daemon's UDRBD_ variables become this command's")
    .addOption(new Option('--settings <json>').hideHelp())
    .addOption(new Option('--before-stop <unit>').hideHelp())
    .addOption(new Option('--worker <number>').hideHelp())
    .addOption(new Option('--trial').hideHelp())
    .option('-v, --verbose', 'log debug lines too')
    .addHelpText('after', ENVIRONMENT_HELP);
  program.parse();
  const options = program.opts<Options>();
  try {
    if (options.reload === true) await reload(options.applySettings === true);
    else if (options.beforeStop !== undefined) await beforeStop(options.beforeStop);
    else await (options.detach === true ? detach() : serve(options));
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    say(`drbdd: ${errorMessage(error)}`);
    process.exitCode = EX_CONFIG;
  }
}

main().catch((error: unknown) => {
  say(`drbdd: internal error: ${describe(error)}`);
  process.exit(EX_SOFTWARE);
});

/** The program drbdd. */
import fs from 'node:fs';
import os from 'node:os';
import { Command, Option } from 'commander';
import { connectToDaemon } from '../control/channel/client';
import { ControlError } from '../control/channel/control-error';
import { ANOTHER_SERVES, daemonCommand } from '../control/channel/start-daemon';
import { isSuccess } from '../control/contract/codes';
import { errorMessage } from '../control/program/system-error';
import {
  ensureRunDirectory,
  hostName,
  logFilePath,
  runDirectoryPath,
  runningPid,
} from '../control/channel/run-directory';
import { chooseBlockDevices, whatIsMissing } from './block-device/block-device-settings';
import { requestTimeoutWarning } from './block-device/request-timeouts';
import { Daemon } from './daemon';
import { enlargeThreadPool } from './disk/thread-share';
import { DaemonLog } from './logs/daemon-log';
import { readStopWait } from './exports/last-users';
import { readNetworkSettings } from './nbd/network-settings';
import { optimiseEarlyOnceDataFlows } from './process/optimise-early';
import { ResidentTools } from './process/resident-tools';
import { readResyncLimit } from './module-files/resync-limit';
import { ServiceManager } from './process/service-manager';
import { standFor } from './process/stand-by';
import { applyActivityLogs } from './restart/apply-logs';
import { takeInheritance, TRIAL_ANSWER } from './restart/inheritance';
import { readRestartWait } from './restart/restarts';
import { ownHelper } from './handlers/usermode-helpers';
import { ENVIRONMENT_HELP } from './process/environment-help';

declare const __UDRBD_VERSION__: string | undefined;
const release = typeof __UDRBD_VERSION__ === 'string' ? __UDRBD_VERSION__ : 'unknown';

/** Exit codes as sysexits.h has them. */
const EX_SOFTWARE = 70;
const EX_CONFIG = 78;

interface Options {
  readonly detach?: boolean;
  readonly reload?: boolean;
  readonly trial?: boolean;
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

async function serve(options: Options): Promise<void> {
  enlargeThreadPool();
  const inheritance = takeInheritance(process.env);
  const startedByCommand = process.env.UDRBD_STARTED_BY === 'command';
  delete process.env.UDRBD_STARTED_BY;
  const environment = { ...process.env };
  const directory = runDirectoryPath(process.env);
  const nodeName = hostName(process.env, os.hostname);
  ensureRunDirectory(directory);
  process.title = `drbdd ${directory}`;
  process.umask(0o077);
  optimiseEarlyOnceDataFlows();
  const log = new DaemonLog({
    file: logFilePath(directory),
    toStandardError: true,
    verbose: options.verbose === true,
    kernelLog: process.env.UDRBD_KERNEL_LOG,
  });
  process.on('exit', () => log.writeRest());
  const onFault = (error: unknown): never => dieOf(log, error);
  process.on('uncaughtException', onFault);
  process.on('unhandledRejection', onFault);
  const serviceManager = ServiceManager.take(process.env, log);
  const wait = readStopWait(process.env.UDRBD_STOP_WAIT);
  const own = ownHelper(directory, process.env);
  const helper = process.env.UDRBD_USERMODE_HELPER ?? own ?? 'disabled';
  const residentTools =
    own === undefined || process.env.UDRBD_RESIDENT === 'no'
      ? undefined
      : new ResidentTools(own.launcher, directory, process.env);
  const choice = chooseBlockDevices(process.env, directory, whatIsMissing);
  if (choice.kind === 'refused') throw new ControlError('not-permitted', choice.reason);
  if (choice.kind === 'off' && choice.reason !== undefined)
    log.write('info', `drbdd makes no block devices: ${choice.reason}`);
  const blockDevices = choice.kind === 'on' ? choice.settings : undefined;
  const timeouts = blockDevices && requestTimeoutWarning();
  if (timeouts !== undefined) log.write('warning', timeouts);
  const network = readNetworkSettings(process.env);
  const daemon = await Daemon.start({
    directory,
    nodeName,
    release,
    helper,
    log,
    nbdAddress: network,
    blockDevices,
    resyncLimit: readResyncLimit(process.env.UDRBD_MAX_PARALLEL_RESYNCS),
    faultDirectory: process.env.UDRBD_MODULE_PARAMETERS,
    debugDirectory: process.env.UDRBD_DEBUG_DIRECTORY,
    residentTools,
    restart: {
      wait: readRestartWait(process.env.UDRBD_RESTART_WAIT),
      inheritance,
      isService: serviceManager !== undefined,
      startedByCommand,
      options: options.verbose === true ? ['--verbose'] : [],
      environment,
    },
    onFault,
  });
  if (options.trial === true) return endTrial();
  if (daemon === undefined) {
    const pid = runningPid(directory);
    if (serviceManager !== undefined && pid !== undefined) return standBy(serviceManager, pid);
    say(`drbdd: another daemon serves ${directory}`);
    process.exitCode = ANOTHER_SERVES;
    return;
  }
  log.write('info', `drbdd ${release} serves ${nodeName} in ${directory}, pid ${process.pid}`);
  serviceManager?.ready();
  endOnSignals(daemon, wait, log, serviceManager);
}

/** `wait`: milliseconds, for users of the devices. */
function endOnSignals(daemon: Daemon, wait: number, log: DaemonLog, serviceManager?: ServiceManager): void {
  const hurry = new AbortController();
  let stopping = false;
  const stop = (signal: string): void => {
    if (stopping) {
      hurry.abort();
      return;
    }
    stopping = true;
    log.write('info', `drbdd ends: ${signal}`);
    const onWaiting = (text: string): void => serviceManager?.stopping(text);
    void daemon.stop({ wait, hurry: hurry.signal, log, onWaiting }).then(async (stubborn) => {
      if (stubborn.length > 0) log.write('error', `drbdd could not take down: ${stubborn.join(', ')}`);
      log.write('info', 'drbdd ended');
      await log.written(LOG_PATIENCE);
      process.exit(stubborn.length > 0 ? 1 : 0);
    });
  };
  process.on('SIGTERM', stop);
  process.on('SIGINT', stop);
  process.on('SIGHUP', () => undefined);
  process.on('SIGPIPE', () => undefined);
}

/** The service of a daemon that was there before it. */
async function standBy(serviceManager: ServiceManager, pid: number): Promise<void> {
  say(
    `drbdd: the daemon with pid ${pid} serves this host already; the service stands for it: it passes a stop request on, and exits with that daemon`,
  );
  serviceManager.ready();
  const asked = await standFor(pid, () => serviceManager.stopping(`waits for the daemon with pid ${pid}`));
  // Else a service manager starts a daemon of its own now.
  process.exit(asked ? 0 : 1);
}

/** Started by a daemon that wants to know whether it can become this program. */
async function endTrial(): Promise<never> {
  const complaint = await applyActivityLogs([], LOG_PATIENCE * 4);
  if (complaint === undefined) fs.writeSync(1, TRIAL_ANSWER);
  else say(complaint);
  process.exit(complaint === undefined ? 0 : EX_SOFTWARE);
}

async function reload(): Promise<void> {
  const client = await connectToDaemon({ env: process.env, start: false });
  const reply = await client.reload(daemonCommand(process.env)).catch((error: unknown) => {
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

async function detach(): Promise<void> {
  const client = await connectToDaemon({ env: process.env, start: true });
  client.close();
}

async function main(): Promise<void> {
  const program = new Command('drbdd')
    .description('The daemon of a udrbd host: does what the kernel module does for DRBD.')
    .version(release)
    .option('-d, --detach', 'run in the background; returns when the daemon listens')
    .option('--reload', 'replace the running daemon by this program; devices stay in use')
    .addOption(new Option('--trial').hideHelp())
    .option('-v, --verbose', 'log debug lines too')
    .addHelpText('after', ENVIRONMENT_HELP);
  program.parse();
  const options = program.opts<Options>();
  try {
    if (options.reload === true) await reload();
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

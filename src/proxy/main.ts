/** The program drbd-proxy. */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import { Command } from 'commander';
import { readIsTrusted } from '../program/trusted-network';
import { ControlError } from '../program/control-error';
import { lockNow } from '../host-files/file-lock';
import { pageSocketPath } from '../channel/page-line';
import { ensureRunDirectory, runDirectoryPath, socketPath } from '../host-files/run-directory';
import { ANOTHER_SERVES } from '../channel/start-daemon';
import { serveMetrics } from '../metrics/metrics-http';
import { readMetricsPlace } from '../metrics/metrics-place';
import { giveBackLargeAllocations } from './codecs/threads';
import { Commands } from './control/commands';
import { metricsText } from './control/metrics';
import { proxyPidPath, proxySocketPath, RELEASE } from './control/places';
import { serveCommands } from './control/server';
import { servePages } from './drbd/page-server';
import { LabLinks } from './link/lab-links';
import { log, setLogLevel } from './log';

const TLS_DIRECTORY = '/etc/drbd-proxy/tls';
/** As sysexits.h has it. */
const EX_CONFIG = 78;

const HELP = `
It runs in the foreground. 'drbdadm proxy-up all' gives it its connections, and starts it if none runs.

Environment:
  UDRBD_RUN_DIR        where its control socket is (default for root: /run/udrbd)
  UDRBD_PROXY_TLS      directory with ca.pem, cert.pem and key.pem (default: ${TLS_DIRECTORY}, if it exists)
  UDRBD_ENCRYPT        no: leave a link without a shared-secret in clear text
  UDRBD_PROXY_METRICS  HOST:PORT, or 'socket', on which Prometheus metrics are served`;

/** The pid file is the lock, and is never removed: two proxies could else lock two files of one name. */
function takeLock(directory: string): boolean {
  const fd = fs.openSync(proxyPidPath(directory), 'a', 0o600);
  if (lockNow(fd) === 'held') return false;
  fs.ftruncateSync(fd);
  fs.writeSync(fd, `${process.pid}\n`);
  process.on('exit', () => fs.ftruncateSync(fd));
  return true;
}

function end(reason: string): void {
  log('info', `drbd-proxy ends: ${reason}`);
  // After the reply to `shutdown`.
  setImmediate(() => process.exit(0));
}

function serve(env: NodeJS.ProcessEnv): void {
  const directory = runDirectoryPath(env);
  const metricsPlace = readMetricsPlace(env, 'UDRBD_PROXY_METRICS');
  ensureRunDirectory(directory);
  process.umask(0o077);
  if (!takeLock(directory)) {
    log('error', `another drbd-proxy serves ${directory}; 'drbd-proxy-ctl shutdown' ends it`);
    process.exit(ANOTHER_SERVES);
  }
  giveBackLargeAllocations();
  const lab = LabLinks.of(directory);
  const ofMachine = lab === undefined && fs.existsSync(TLS_DIRECTORY) ? TLS_DIRECTORY : undefined;
  const tlsDirectory = env.UDRBD_PROXY_TLS || ofMachine;
  const commands = new Commands({ lab, tlsDirectory, trustsNetwork: readIsTrusted(env) }, () =>
    end('shutdown'),
  );
  const listeners = [
    servePages(pageSocketPath(directory), (name, line) =>
      commands.all.some((connection) => connection.lendPages(name, line)),
    ),
    serveCommands(proxySocketPath(directory), commands),
  ];
  process.on('exit', () => listeners.forEach((listener) => listener.close()));
  if (metricsPlace !== undefined) {
    const place = metricsPlace === 'socket' ? socketPath(directory, 'proxy-metrics.sock') : metricsPlace;
    serveMetrics(
      place,
      () => Promise.resolve(metricsText(commands.all)),
      (text) => log('error', text),
    );
  }
  for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, end);
  process.on('SIGHUP', () => undefined);
  log('info', `drbd-proxy ${RELEASE} serves ${directory}, pid ${process.pid}`);
  if (env.NOTIFY_SOCKET)
    execFile('systemd-notify', ['READY=1'], (error) => error && log('warning', error.message));
}

const program = new Command('drbd-proxy')
  .description("Buffers and compresses DRBD's replication over long distances.")
  .version(`drbd-proxy (udrbd) ${RELEASE}`)
  .option('-v, --verbose', 'log debug lines too')
  .addHelpText('after', HELP)
  .parse();
if (program.opts<{ verbose?: boolean }>().verbose === true) setLogLevel('debug');
try {
  serve(process.env);
} catch (error) {
  if (!(error instanceof ControlError)) throw error;
  log('error', error.message);
  process.exit(EX_CONFIG);
}

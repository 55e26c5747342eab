/** `udrbd report`: one archive with the state of this host, from whichever tools are installed, without secrets. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { runNow } from '../../program/run-to-end';
import { secretsRemoved } from '../../language/masked-secrets';
import { hostName, logFilePath, runDirectoryPath } from '../../host-files/run-directory';
import { errorMessage } from '../../program/system-error';
import { renderShowJson } from '../../drbdsetup/show-json';
import { readStateDocument } from '../why/state-document';
import { LARGEST_ARCHIVE, packArchive } from './archive';
import { peerDevicesIn } from './kernel-status';
import { type AboutReport, reportFiles } from './report-files';

const PATIENCE = 60_000;

class Collector {
  readonly files = new Map<string, string>();
  readonly problems: string[] = [];

  constructor(private readonly env: NodeJS.ProcessEnv) {}

  output(program: string, ...words: readonly string[]): string | undefined {
    const options = { env: this.env, timeout: PATIENCE, maxBuffer: LARGEST_ARCHIVE / 8 };
    const { exitCode, stdout, stderr, error } = runNow([program, ...words], options);
    if (exitCode === 0) return stdout;
    // No more than that: a complaint about the configuration may quote a secret.
    const reason =
      error?.message ?? (program === 'drbdadm' ? `exit code ${exitCode}` : stderr.trim().split('\n')[0]);
    this.problems.push(`${[path.basename(program), ...words].join(' ')}: ${reason}`);
    return undefined;
  }
  keep(name: string, text: string | undefined): void {
    if (text !== undefined) this.files.set(name, secretsRemoved(text));
  }
}

/** `show --json` escapes nothing, so no reader can tell where a secret ends: its whole line goes. */
function collectShown(collector: Collector): void {
  const shown = collector.output('drbdsetup', 'show', '--json');
  if (shown === undefined) return;
  const cleaned = shown.replace(/^([ \t]*"shared-secret":)[^\n]*?(,?)(?=\n)/gm, '$1 "(removed)"$2');
  try {
    // The rest of a secret with a line break in it is no JSON.
    if (cleaned !== shown) JSON.parse(cleaned);
    collector.files.set(reportFiles.show, cleaned);
  } catch {
    collector.problems.push('drbdsetup show --json: left out, as its secrets cannot be told from the rest');
  }
}

function collectKernel(collector: Collector): void {
  collectShown(collector);
  const lines = peerDevicesIn(collector.files.get(reportFiles.status) ?? '').flatMap((which) => {
    const identifiers = collector.output('drbdsetup', 'get-gi', ...which);
    return identifiers === undefined ? [] : [`${which.join(' ')} ${identifiers.trim()}\n`];
  });
  collector.keep(reportFiles.identifiers, lines.join(''));
  const log = collector
    .output('dmesg', '--raw')
    ?.split('\n')
    .filter((line) => line.includes('drbd'));
  collector.keep(reportFiles.kernelLog, log && `${log.join('\n')}\n`);
}

/** The state of our daemon has no secrets, so neither has what is printed from it. */
function collectOwn(collector: Collector, state: string): void {
  const states = readStateDocument(state);
  if (states === undefined) return collectKernel(collector);
  const resources = states.flatMap(({ resource }) => resource ?? []);
  collector.files.set(reportFiles.state, state);
  collector.files.set(
    reportFiles.show,
    renderShowJson(resources, { showDefaults: false, dialect: 'current' }),
  );
}

export interface WrittenReport {
  readonly file: string;
  /** What could not be collected. */
  readonly problems: readonly string[];
}

/** `ownTools`: the folder of our programs, which need not be those in PATH. Throws what the file system does. */
export function writeReport(
  given: string | undefined,
  ownTools: string,
  callers: NodeJS.ProcessEnv,
): WrittenReport {
  const logFile = logFilePath(runDirectoryPath(callers));
  const isOurs = fs.existsSync(logFile);
  const env = {
    ...callers,
    PATH: (isOurs ? [ownTools, callers.PATH] : [callers.PATH, ownTools]).join(path.delimiter),
  };
  const collector = new Collector(env);
  const written = Date.now();
  const about: AboutReport = {
    host: hostName(env, os.hostname),
    written,
    booted: written - Math.round(os.uptime() * 1000),
  };
  collector.keep(reportFiles.about, `${JSON.stringify(about)}\n`);
  collector.keep('versions.txt', collector.output('drbdadm', '--version'));
  collector.keep('drbd.conf', collector.output('drbdadm', 'dump', 'all'));
  collector.keep(
    reportFiles.status,
    collector.output('drbdsetup', 'status', '--verbose', '--statistics', '--json'),
  );
  collector.keep(
    'events2.txt',
    collector.output('drbdsetup', 'events2', '--now', '--timestamps', '--statistics', 'all'),
  );
  if (!isOurs && collector.files.get(reportFiles.status)?.includes('{') === true) collectKernel(collector);
  else {
    const state = collector.output(path.join(ownTools, 'drbdadm'), 'why', '--state');
    collectOwn(collector, state ?? '');
  }
  try {
    if (isOurs) collector.keep('drbdd.log', fs.readFileSync(logFile, 'utf8'));
  } catch (error) {
    collector.problems.push(errorMessage(error));
  }
  const { problems } = collector;
  if (problems.length > 0) collector.keep('problems.txt', `${problems.join('\n')}\n`);
  const stamp = new Date(written).toISOString().replaceAll(/[-:]|\.\d+/g, '');
  const file = given ?? `udrbd-report-${about.host.replaceAll(/[^\w.-]/g, '_')}-${stamp}.tar.gz`;
  fs.writeFileSync(file, packArchive(collector.files, written), { mode: 0o600, flag: 'wx' });
  return { file, problems };
}

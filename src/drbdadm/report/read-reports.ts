/** The archives of `udrbd report`, as the answers of a cluster. */
import fs from 'node:fs';
import v8 from 'node:v8';
import { type HostState, nodeIdOf } from '../../diagnosis/host-state';
import { errorCode, errorMessage } from '../../program/system-error';
import { type ClusterAnswers } from '../../health/answers';
import { otherNodes, withoutStandbys } from '../why/ask-cluster';
import { readStateDocument } from '../why/state-document';
import { WhyError } from '../why/why-error';
import { LARGEST_ARCHIVE, unpackArchive } from './archive';
import { kernelJournal } from './kernel-log';
import { kernelSnapshots } from './kernel-status';
import { type AboutReport, reportFiles } from './report-files';

const notAReport = (file: string, detail: string): WhyError =>
  new WhyError(`${file} is not an archive of 'udrbd report': ${detail}.`);

function filesOf(file: string): ReadonlyMap<string, Buffer> {
  try {
    const stat = fs.statSync(file);
    if (stat.size > LARGEST_ARCHIVE || stat.isCharacterDevice() || stat.isBlockDevice())
      throw new Error(`it is larger than ${LARGEST_ARCHIVE >> 20} MiB`);
    return unpackArchive(fs.readFileSync(file));
  } catch (error) {
    throw errorCode(error) === 'ENOENT'
      ? new WhyError(`${file}: no such file.`)
      : notAReport(file, errorMessage(error));
  }
}

/** DRBD has 32 node ids, and a stacked node has several hosts. */
const MOST_HOSTS = 64;
/** Far more than a journal keeps. */
const MOST_EVENTS = 2000;
/** Bytes of heap that an object or list, and any other value or line, can take once it is read. */
const [PER_OBJECT, PER_VALUE] = [400, 16];

/** A small archive can hold a text that fills the heap when it is parsed, which would end the process without a message. */
function textWithinMemory(file: string, name: string, bytes: Buffer = Buffer.alloc(0)): string {
  const costs = new Uint16Array(256).fill(2);
  for (const char of ',\n') costs[char.charCodeAt(0)] = PER_VALUE;
  // A kernel module's status is converted, and takes more than the daemon's state, which is used as it is.
  for (const char of '{[')
    costs[char.charCodeAt(0)] = name === reportFiles.state ? PER_OBJECT / 4 : PER_OBJECT;
  let needed = 0;
  for (let at = 0; at < bytes.length; at++) needed += costs[bytes[at] ?? 0] ?? 0;
  const { heap_size_limit: limit, used_heap_size: used } = v8.getHeapStatistics();
  if (needed < (limit - used) * 0.6) return bytes.toString('utf8');
  const megabytes = Math.ceil((2 * needed + used) / 2 ** 20);
  throw new WhyError(
    `${file}: its ${name} is too large for the memory of this process. If the report is genuine, try again with NODE_OPTIONS=--max-old-space-size=${megabytes}.`,
  );
}

function aboutOf(text: string): AboutReport | undefined {
  try {
    const { host, written, booted } = JSON.parse(text) as Partial<Record<keyof AboutReport, unknown>>;
    return typeof host === 'string' && typeof written === 'number' && typeof booted === 'number'
      ? { host, written, booted }
      : undefined;
  } catch {
    return undefined;
  }
}

function statesOf(file: string): readonly HostState[] {
  const files = filesOf(file);
  const text = (name: string): string => textWithinMemory(file, name, files.get(name));
  const about = aboutOf(text(reportFiles.about));
  if (about === undefined) throw notAReport(file, `it has no valid ${reportFiles.about}`);
  const own = readStateDocument(text(reportFiles.state));
  if (own !== undefined) return own.map((state) => ({ ...state, events: state.events.slice(-MOST_EVENTS) }));
  if (!files.has(reportFiles.status))
    throw new WhyError(`${file} holds no state; its problems.txt says why. Was it written by root?`);
  const journal = kernelJournal(text(reportFiles.kernelLog), about.booted);
  return kernelSnapshots(text(reportFiles.status), text(reportFiles.show), text(reportFiles.identifiers)).map(
    (resource) => ({
      name: resource.name,
      host: about.host,
      resource,
      events: journal.of(resource.name, []),
    }),
  );
}

function sideBySide(name: string, hosts: readonly HostState[]): ClusterAnswers {
  const twice = hosts.find((one) =>
    hosts.some((other) => other !== one && nodeIdOf(other) === nodeIdOf(one)),
  );
  if (twice !== undefined)
    throw new WhyError(`Two archives have node-id ${nodeIdOf(twice)} of ${name}: give one for each host.`);
  const missing = hosts
    .flatMap(otherNodes)
    .filter(({ nodeId }) => hosts.every((host) => nodeIdOf(host) !== nodeId));
  const silent = [...new Set(missing.map((node) => node.name))].map((host) => ({
    host,
    problem: 'no archive has its state',
  }));
  return { name, hosts: hosts.toSorted((a, b) => nodeIdOf(a) - nodeIdOf(b)), silent };
}

export function readReports(files: readonly string[]): readonly ClusterAnswers[] {
  if (files.length === 0)
    throw new WhyError("--from needs the archives that 'udrbd report' has written, one for each host.");
  const byName = new Map<string, HostState[]>();
  for (const state of files.flatMap(statesOf)) {
    const hosts = byName.get(state.name) ?? [];
    if (hosts.push(state) > MOST_HOSTS)
      throw new WhyError(
        `The archives have ${state.name} more than ${MOST_HOSTS} times: give one for each host.`,
      );
    byName.set(state.name, hosts);
  }
  return [...byName].map(([name, hosts]) => sideBySide(name, withoutStandbys(hosts)));
}

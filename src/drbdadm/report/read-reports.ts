/** The archives of `udrbd report`, as the answers of a cluster. */
import fs from 'node:fs';
import { type HostState, nodeIdOf } from '../../control/diagnosis/host-state';
import { errorCode, errorMessage } from '../../control/program/system-error';
import { type ClusterAnswers, otherNodes } from '../why/ask-cluster';
import { readStateDocument } from '../why/state-document';
import { WhyError } from '../why/why-error';
import { LARGEST_ARCHIVE, unpackArchive } from './archive';
import { kernelJournal } from './kernel-log';
import { kernelSnapshots } from './kernel-status';
import { type AboutReport, reportFiles } from './report-files';

const notAReport = (file: string, detail: string): WhyError =>
  new WhyError(`${file} is not an archive of 'udrbd report': ${detail}.`);

function filesOf(file: string): ReadonlyMap<string, string> {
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

function aboutOf(text = ''): AboutReport | undefined {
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
  const text = (name: string): string => files.get(name) ?? '';
  const about = aboutOf(files.get(reportFiles.about));
  if (about === undefined) throw notAReport(file, `it has no valid ${reportFiles.about}`);
  const own = readStateDocument(text(reportFiles.state));
  if (own !== undefined) return own;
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
  for (const state of files.flatMap(statesOf))
    byName.set(state.name, [...(byName.get(state.name) ?? []), state]);
  return [...byName].map(([name, hosts]) => sideBySide(name, hosts));
}

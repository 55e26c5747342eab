/**
 * The file in which `udrbd scrub` keeps how far it has come and what it has found, and the one in which the daemon keeps what
 * the scrubs of all nodes have found. `why` and the metrics read both.
 */
import fs from 'node:fs';
import path from 'node:path';
import querystring from 'node:querystring';
import { stateFolderOf } from '../last-known-disk';
import { errorCode, errorText } from '../../program/system-error';
import { type ScrubRecords, type VolumeRecord } from './findings';
import { withShared } from './shared-findings';

export const scrubFolderOf = (runDirectory: string): string =>
  path.join(stateFolderOf(runDirectory), 'scrub');
export const scrubFileOf = (runDirectory: string, resource: string, suffix = '.json'): string =>
  path.join(scrubFolderOf(runDirectory), `${encodeURIComponent(resource)}${suffix}`);

type Fields = Readonly<Record<string, unknown>>;
const fieldsOf = (value: unknown): Fields => (typeof value === 'object' ? { ...value } : {});
const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 0;
const hasCounts = (fields: Fields, ...names: readonly string[]): boolean =>
  names.every((name) => isCount(fields[name]));
const isHosts = (value: unknown): boolean =>
  Array.isArray(value) && value.every((host) => typeof host === 'string');

function isPass(value: unknown, ...more: readonly string[]): boolean {
  const pass = fieldsOf(value);
  return hasCounts(pass, 'startedAt', 'position', 'repaired', ...more) && isHosts(pass.missing);
}
function isDamage(value: unknown): boolean {
  const {
    groups,
    wrong,
    wasWrong = [],
    kept = '',
    unreadable = [],
    copiedFrom = [],
    runs = [],
    ...counts
  } = fieldsOf(value);
  const hasVerdict =
    Array.isArray(groups) && [...groups, wrong, wasWrong, [kept], unreadable, copiedFrom].every(isHosts);
  return (
    hasVerdict &&
    Array.isArray(runs) &&
    runs.every(isCount) &&
    hasCounts(counts, 'offset', 'length', 'blocks')
  );
}
function isSuspect(value: unknown): boolean {
  const fields = fieldsOf(value);
  return hasCounts(fields, 'offset', 'crc32') && isHosts(fields.hosts);
}
export function isVolumeRecord(value: unknown): value is VolumeRecord {
  const { unfinished, last, damaged, suspects = [], versions = {}, ...counts } = fieldsOf(value);
  return (
    hasCounts(counts, 'volume', 'repairedTotal') &&
    (unfinished === undefined || isPass(unfinished)) &&
    (last === undefined || isPass(last, 'finishedAt', 'found')) &&
    typeof versions === 'object' &&
    versions !== null &&
    Object.values(versions).every(isCount) &&
    Array.isArray(suspects) &&
    suspects.every(isSuspect) &&
    Array.isArray(damaged) &&
    damaged.every(isDamage)
  );
}

/** A scrub gives this suffix to a record that it cannot read, and deletes that file when all has been compared again. */
export const SET_ASIDE = '.unreadable';

/** The daemon's file. */
export const SHARED = '.shared';

const isAbsence = (error: unknown): boolean => ['ENOENT', 'ENOTDIR'].includes(errorCode(error));

export async function readRecordFile(file: string): Promise<ScrubRecords> {
  try {
    const { volumes } = fieldsOf(JSON.parse(await fs.promises.readFile(file, 'utf8')));
    if (Array.isArray(volumes) && volumes.every(isVolumeRecord)) return { scrub: volumes };
  } catch (error) {
    if (isAbsence(error)) return {};
    if (errorCode(error) !== '') return { scrubProblem: `${file} cannot be read: ${errorText(error)}` };
  }
  return { scrubProblem: `${file} is damaged` };
}

export async function readScrubRecords(runDirectory: string, resource: string): Promise<ScrubRecords> {
  const own = await readRecordFile(scrubFileOf(runDirectory, resource));
  const shared = await readRecordFile(scrubFileOf(runDirectory, resource, SHARED));
  const records = {
    ...shared,
    ...own,
    ...(shared.scrub && { scrub: withShared(own.scrub ?? [], shared.scrub) }),
  };
  const aside = scrubFileOf(runDirectory, resource, SET_ASIDE);
  const isAside = (await fs.promises.lstat(aside).catch(() => undefined)) !== undefined;
  return isAside ? { scrubProblem: `${aside} could not be read`, ...records } : records;
}

export async function readAllScrubRecords(runDirectory: string): Promise<(resource: string) => ScrubRecords> {
  const all = new Map<string, ScrubRecords>();
  const folder = scrubFolderOf(runDirectory);
  try {
    for (const { name, ext } of (await fs.promises.readdir(folder)).map((file) => path.parse(file))) {
      const resource = querystring.unescape(name);
      if (['.json', SET_ASIDE, SHARED].includes(ext) && !all.has(resource))
        all.set(resource, await readScrubRecords(runDirectory, resource));
    }
  } catch (error) {
    if (!isAbsence(error)) return () => ({ scrubProblem: `${folder} cannot be read: ${errorText(error)}` });
  }
  return (resource) => all.get(resource) ?? {};
}

/** Whole or not at all. Throws what the file system throws. */
export function writeScrubRecords(
  runDirectory: string,
  resource: string,
  volumes: readonly VolumeRecord[],
): void {
  const file = scrubFileOf(runDirectory, resource);
  fs.writeFileSync(`${file}.new`, `${JSON.stringify({ volumes })}\n`, { mode: 0o600, flush: true });
  fs.renameSync(`${file}.new`, file);
}

/** As `writeScrubRecords`, for the daemon, which must not wait. */
export async function writeSharedRecords(
  runDirectory: string,
  resource: string,
  volumes: readonly VolumeRecord[],
): Promise<void> {
  const file = scrubFileOf(runDirectory, resource, SHARED);
  await fs.promises.mkdir(scrubFolderOf(runDirectory), { recursive: true, mode: 0o700 });
  await fs.promises.writeFile(`${file}.new`, `${JSON.stringify({ volumes })}\n`, {
    mode: 0o600,
    flush: true,
  });
  await fs.promises.rename(`${file}.new`, file);
}

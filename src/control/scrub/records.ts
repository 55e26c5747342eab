/** The file in which `udrbd scrub` keeps how far it has come and what it has found: `why` and the metrics read it. */
import fs from 'node:fs';
import path from 'node:path';
import querystring from 'node:querystring';
import { stateFolderOf } from '../channel/last-known-disk';
import { type VolumeRecord } from './findings';

export const scrubFolderOf = (runDirectory: string): string =>
  path.join(stateFolderOf(runDirectory), 'scrub');
export const scrubFileOf = (runDirectory: string, resource: string, suffix = '.json'): string =>
  path.join(scrubFolderOf(runDirectory), `${encodeURIComponent(resource)}${suffix}`);

type Fields = Readonly<Record<string, unknown>>;
const fieldsOf = (value: unknown): Fields => (typeof value === 'object' ? { ...value } : {});
const hasCounts = (fields: Fields, ...names: readonly string[]): boolean =>
  names.every((name) => Number.isSafeInteger(fields[name]) && Number(fields[name]) >= 0);
const isHosts = (value: unknown): boolean =>
  Array.isArray(value) && value.every((host) => typeof host === 'string');

function isPass(value: unknown, ...more: readonly string[]): boolean {
  const pass = fieldsOf(value);
  return hasCounts(pass, 'startedAt', 'position', 'repaired', ...more) && isHosts(pass.missing);
}
function isDamage(value: unknown): boolean {
  const { groups, wrong, ...counts } = fieldsOf(value);
  const hasVerdict = Array.isArray(groups) && groups.every(isHosts) && isHosts(wrong);
  return hasVerdict && hasCounts(counts, 'offset', 'length', 'blocks');
}
export function isVolumeRecord(value: unknown): value is VolumeRecord {
  const { unfinished, last, damaged, ...counts } = fieldsOf(value);
  return (
    hasCounts(counts, 'volume', 'repairedTotal') &&
    (unfinished === undefined || isPass(unfinished)) &&
    (last === undefined || isPass(last, 'finishedAt', 'found')) &&
    Array.isArray(damaged) &&
    damaged.every(isDamage)
  );
}

/** Undefined if there is no such file, or it is not a record: the next scrub finds everything again. */
export async function readScrubRecords(
  runDirectory: string,
  resource: string,
): Promise<readonly VolumeRecord[] | undefined> {
  try {
    const text = await fs.promises.readFile(scrubFileOf(runDirectory, resource), 'utf8');
    const { volumes } = fieldsOf(JSON.parse(text));
    return Array.isArray(volumes) && volumes.every(isVolumeRecord) ? volumes : undefined;
  } catch {
    return undefined;
  }
}

/** By resource. */
export async function readAllScrubRecords(
  runDirectory: string,
): Promise<ReadonlyMap<string, readonly VolumeRecord[]>> {
  const all = new Map<string, readonly VolumeRecord[]>();
  for (const name of await fs.promises.readdir(scrubFolderOf(runDirectory)).catch(() => [])) {
    const resource = querystring.unescape(path.basename(name, '.json'));
    const records = name.endsWith('.json') ? await readScrubRecords(runDirectory, resource) : undefined;
    if (records !== undefined) all.set(resource, records);
  }
  return all;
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

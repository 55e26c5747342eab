/** When the volumes of this node were last backed up, for the metrics: a file for each, which holds the time in milliseconds. */
import fs from 'node:fs';
import path from 'node:path';
import { stateFolderOf } from './last-known-disk';

export interface BackupRecords {
  /** 0: it was tried, and has never succeeded. */
  readonly last: (resource: string, volume: number) => number | undefined;
  /** When nightly backups were turned on. */
  readonly expectedSince: (resource: string) => number | undefined;
}

const folderOf = (runDirectory: string): string => path.join(stateFolderOf(runDirectory), 'backups');
const nameOf = (resource: string, volume: number): string => `${encodeURIComponent(resource)}.${volume}`;
const expectedName = (resource: string): string => `${encodeURIComponent(resource)}.expected`;

/** Of backup/memory.ts. */
export const backupMemoryFolder = (runDirectory: string, resource: string): string =>
  path.join(stateFolderOf(runDirectory), 'backup-memory', `${encodeURIComponent(resource)}.d`);

/** Without a time, only the attempt. Throws what the file system throws. */
export function recordBackup(runDirectory: string, resource: string, volume: number, time?: number): void {
  const file = path.join(folderOf(runDirectory), nameOf(resource, volume));
  if (time !== undefined || !fs.existsSync(file)) writeTime(file, time ?? 0);
}

export const areBackupsExpected = (runDirectory: string, resource: string): boolean =>
  fs.existsSync(path.join(folderOf(runDirectory), expectedName(resource)));

/** So that a backup which never starts has an age, too. */
export const expectBackups = (runDirectory: string, resource: string): void =>
  writeTime(path.join(folderOf(runDirectory), expectedName(resource)), Date.now());

function writeTime(file: string, time: number): void {
  fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
  fs.writeFileSync(`${file}.new`, `${time}\n`, { mode: 0o600, flush: true });
  fs.renameSync(`${file}.new`, file);
}

/** So that no alert asks for backups that are not wanted any more. */
export function forgetBackups(runDirectory: string, resource: string): void {
  const folder = folderOf(runDirectory);
  fs.rmSync(backupMemoryFolder(runDirectory, resource), { recursive: true, force: true });
  fs.rmSync(path.join(folder, expectedName(resource)), { force: true });
  for (const name of fs.existsSync(folder) ? fs.readdirSync(folder) : [])
    if (name === nameOf(resource, Number(path.extname(name).slice(1)))) fs.rmSync(path.join(folder, name));
}

export async function readBackupRecords(runDirectory: string): Promise<BackupRecords> {
  const [folder, times] = [folderOf(runDirectory), new Map<string, number>()];
  for (const name of await fs.promises.readdir(folder).catch(() => []))
    times.set(name, Number(await fs.promises.readFile(path.join(folder, name), 'utf8').catch(() => '')) || 0);
  return {
    last: (resource, volume) => times.get(nameOf(resource, volume)),
    expectedSince: (resource) => times.get(expectedName(resource)),
  };
}

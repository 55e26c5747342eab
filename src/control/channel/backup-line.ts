/**
 * The socket on which `udrbd backup` talks to the daemon. It is not the control socket because it carries descriptors: the
 * worker opens no file for a backup. A backup lasts as long as its connection.
 *
 *   command  `volume`, with the descriptor of an empty file for old blocks, for each volume; then `begin`
 *   daemon   `image` for each volume, then `begun`: the moment is fixed, and the images are served over NBD
 *   command  `passed` as it goes, if it reads only once; at last `finish`
 *   daemon   `whole`: all that was read is of that moment. Or `failed`, at any time
 */
import { type DiskState, type Role } from '../contract/states';
import { socketPath } from './run-directory';

export const backupLinePath = (directory: string): string => socketPath(directory, 'backup.sock');
export const imageSocketPath = (directory: string, minor: number): string =>
  socketPath(directory, `backup${minor}.sock`);
export const isBackupSocket = (name: string): boolean => /^backup\d*\.sock$/.test(name);

export type BackupRequest =
  | { readonly type: 'volume'; readonly volume: number }
  | { readonly type: 'begin'; readonly resource: string; readonly inconsistent: boolean }
  /** Nothing below this byte will be read any more. */
  | { readonly type: 'passed'; readonly volume: number; readonly offset: number }
  | { readonly type: 'finish' };

/** A volume at the moment of the backup. */
export interface ImageFacts {
  readonly volume: number;
  readonly minor: number;
  /** Bytes. */
  readonly size: number;
  readonly role: Role;
  readonly disk: DiskState;
  readonly currentUuid: string;
}

export type BackupAnswer =
  | ({ readonly type: 'image' } & ImageFacts)
  | { readonly type: 'begun' }
  | { readonly type: 'whole' }
  | { readonly type: 'failed'; readonly reason: string };

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0;

/** Undefined for anything else. */
export function decodeBackupRequest(text: string): BackupRequest | undefined {
  let fields: Record<string, unknown>;
  try {
    fields = { ...JSON.parse(text) };
  } catch {
    return undefined;
  }
  const { type, volume, offset, resource, inconsistent } = fields;
  if (type === 'volume' && isCount(volume)) return { type, volume };
  if (type === 'passed' && isCount(volume) && isCount(offset)) return { type, volume, offset };
  if (type === 'begin' && typeof resource === 'string')
    return { type, resource, inconsistent: inconsistent === true };
  return type === 'finish' ? { type } : undefined;
}

/** Bytes that a backup leaves free on a file system of this size: a backing disk may be a sparse file there. */
export const reserveOf = (total: number): number => Math.min(1024 ** 3, total / 10);

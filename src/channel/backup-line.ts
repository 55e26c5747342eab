/**
 * A backup on the socket for long jobs (job-line.ts).
 *
 *   command  `backup`
 *   daemon   `image` for each volume, then `begun`: the moment is fixed, and the images are served over NBD
 *   command  `passed` as it goes, if it reads only once; at last `finish`
 *   daemon   `whole`: all that was read is of that moment. Or `failed`, at any time
 *
 * Before that, the process that keeps overwritten blocks has sent `scratch` on a connection of its own. The daemon answers
 * `ready`, and gets a `result` for each of its calls.
 */
import { type DiskState, type Role } from '../contract/states';
import { socketPath } from '../host-files/run-directory';

export const imageSocketPath = (directory: string, minor: number): string =>
  socketPath(directory, `backup${minor}.sock`);

/** Bytes for which a bit of a bitmap stands. */
export const TRACKED_BLOCK = 8192;
/** Contexts of NBD's block status: the blocks that have changed since a checkpoint; those that clients have read. */
export const dirtyBitmap = (checkpoint: string): string => `qemu:dirty-bitmap:${checkpoint}`;
export const READ_BITMAP = 'udrbd:read';

export type BackupRequest =
  | {
      readonly type: 'backup';
      readonly resource: string;
      readonly volumes: readonly number[];
      readonly inconsistent: boolean;
      /** The key of its scratch process. */
      readonly scratch: string;
      /** Offer the changes since a checkpoint, by volume. */
      readonly since?: Readonly<Record<number, string>> | undefined;
      /** Make the moment a checkpoint of this name. */
      readonly checkpoint?: string | undefined;
      /** Offer READ_BITMAP. */
      readonly watchesReads?: boolean | undefined;
    }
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
  readonly sectorSize: number;
  /** Sectors that no resync could bring. The image has the old data there. */
  readonly lost: readonly { readonly sector: number; readonly sectors: number }[];
  /** The checkpoint of the dirty bitmap, or why there is none. */
  readonly since?: string | undefined;
  readonly changesUnknown?: string | undefined;
  /** Why the moment has not become a checkpoint. */
  readonly untracked?: string | undefined;
}

export type BackupAnswer =
  | ({ readonly type: 'image' } & ImageFacts)
  | { readonly type: 'begun' }
  | { readonly type: 'whole' }
  | { readonly type: 'failed'; readonly reason: string };

export type ScratchCall =
  /** The payload has the bytes of all ranges. */
  | { readonly type: 'write'; readonly ranges: readonly (readonly [offset: number, length: number])[] }
  | { readonly type: 'read'; readonly offset: number; readonly length: number }
  | { readonly type: 'forget'; readonly offset: number; readonly length: number }
  | { readonly type: 'confirm' };
export type ScratchOrder =
  | { readonly type: 'ready' }
  | (ScratchCall & { readonly id: number; readonly volume: number });
export type ScratchReply =
  | { readonly type: 'scratch'; readonly key: string }
  | { readonly type: 'result'; readonly id: number; readonly error?: string };

/** Bytes that a backup leaves free on a file system of this size: a backing disk may be a sparse file there. */
export const reserveOf = (total: number): number => Math.min(1024 ** 3, total / 10);

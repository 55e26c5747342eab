/** The backups of a resource in a restic repository. Each is an archive, and its tags say whose it is (../owner.ts). */
import { type Restic } from '../../command/restic';
import { type Stored } from '../owner';

export const ARCHIVE_NAME = 'udrbd.tar';

export interface Snapshot extends Stored {
  readonly id: string;
  readonly host: string;
  readonly time: string;
  /** Snapshots with the same one are of one resource, and are counted together by `--keep`. */
  readonly chain: string;
}

interface Listed {
  readonly id: string;
  readonly time: string;
  readonly hostname: string;
  readonly tags?: readonly string[];
}

const resourceTag = (resource: string): string => `udrbd=${encodeURIComponent(resource)}`;

export const uuidTags = (uuids: readonly string[]): string[] => uuids.map((uuid) => `uuid=${uuid}`);

export const tagsOf = (
  resource: string,
  { chain, uuids, isSound }: Pick<Snapshot, 'chain' | 'uuids' | 'isSound'>,
): string[] => [resourceTag(resource), `chain=${chain}`, ...uuidTags(uuids), ...(isSound ? [] : ['flawed'])];

/** Oldest first. */
export async function snapshotsOf(restic: Restic, resource: string): Promise<Snapshot[]> {
  const listed = JSON.parse(await restic.run('snapshots', '--json', `--tag=${resourceTag(resource)}`)) as
    | Listed[]
    | null;
  return (listed ?? [])
    .map(({ id, time, hostname: host, tags = [] }) => {
      const values = (key: string): string[] =>
        tags.flatMap((tag) => (tag.startsWith(key) ? tag.slice(key.length) : []));
      return {
        id,
        time,
        host,
        chain: values('chain=')[0] ?? '',
        uuids: values('uuid='),
        isSound: !tags.includes('flawed'),
      };
    })
    .sort((one, other) => Date.parse(one.time) - Date.parse(other.time));
}

/** Those before the `count` latest sound ones of that chain. */
export function expired(all: readonly Snapshot[], chain: string, count: number): Snapshot[] {
  const own = all.filter((one) => one.chain === chain);
  const oldest = own.filter(({ isSound }) => isSound).at(-count);
  return oldest === undefined ? [] : own.slice(0, own.indexOf(oldest));
}

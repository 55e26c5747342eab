/**
 * Whose backups these are. A name does not tell: a resource that was created anew has the name of the lost one, and may even
 * have its file. But each backup has the current UUID of its data, which all disks of that resource have or have had.
 */
import { SetupError } from '../command/setup-error';
import { type Subject } from '../command/subject';
import { fromHex64, type ResourceSnapshot } from '../contract/snapshot';
import { UUID_JUST_CREATED } from '../metadata/superblock-flags';
import { shellWord } from '../program/shell';

export interface Stored {
  /** The current UUIDs of its volumes, and of those that were restored from its chain while it was the latest. */
  readonly uuids: readonly string[];
  readonly isSound: boolean;
}

/** Without the lowest bit, which is the role, and without those that any blank disk has. */
const comparable = (uuids: readonly string[]): bigint[] =>
  uuids
    .flatMap((uuid) => (/^[\da-f]{16}$/i.test(uuid) ? fromHex64(uuid) & ~1n : []))
    .filter((uuid) => uuid > UUID_JUST_CREATED);

export const currentUuidsOf = ({ devices }: ResourceSnapshot): string[] =>
  devices.flatMap(({ statistics }) => statistics?.currentUuid ?? []);

const lineageOf = (resource: ResourceSnapshot): bigint[] =>
  comparable([
    ...currentUuidsOf(resource),
    ...resource.devices.flatMap(({ statistics }) => statistics?.historyUuids ?? []),
    ...resource.connections.flatMap(({ peerDevices }) =>
      peerDevices.flatMap(({ statistics }) => statistics?.bitmapUuid ?? []),
    ),
  ]);

/**
 * `backups`: latest first. They count back to the latest sound one, since the others may be of data that a split brain has lost.
 * True if there is none. False after more new UUIDs than the history of a disk holds.
 */
export function areBackupsOf(resource: ResourceSnapshot, backups: Iterable<Stored>): boolean {
  const owners: bigint[] = [];
  for (const { uuids, isSound } of backups) {
    owners.push(...comparable(uuids));
    if (isSound) break;
  }
  return owners.length === 0 || lineageOf(resource).some((uuid) => owners.includes(uuid));
}

export const ofAnotherResource = ({ resource: { name } }: Subject, place: string): SetupError =>
  new SetupError(
    `${place} has the backups of another resource that was called ${name}. ` +
      `To get its data back, run 'udrbd restore ${name} ${shellWord(place)}', and its backups then go on. To keep the present data, repeat this backup once with --new-chain, which sets the old backups aside`,
  );

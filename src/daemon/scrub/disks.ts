/** Whether a scrub on this node can judge the disks of a volume. */
import { listed } from '../../diagnosis/finding';
import { type VolumeCopies } from '../../engine/volume-copies';

/** To tell damage from a write on its way, a node has to see every write, and to be able to ask the writer. */
export function whyNotHere(
  { upToDate, diskful, otherPrimaries, ownName, isPrimary }: VolumeCopies,
  isZeroing: boolean,
): string | undefined {
  const primaries = otherPrimaries.map(({ name }) => name);
  if (upToDate.length < (isZeroing ? 1 : 2)) {
    const others = diskful.filter((host) => !upToDate.includes(host));
    const cause = others.length === 0 ? 'the volume has only one' : `${listed(others)} cannot be compared`;
    return `it takes two connected UpToDate disks, and ${cause}: see 'drbdadm status'`;
  }
  const diskless = primaries.find((host) => !upToDate.includes(host));
  if (diskless !== undefined) return `the Primary has no UpToDate disk: run it there, on ${diskless}`;
  if (isPrimary || upToDate.includes(ownName)) return undefined;
  return `${ownName} has no UpToDate disk: run it on ${primaries[0] ?? upToDate[0]}`;
}

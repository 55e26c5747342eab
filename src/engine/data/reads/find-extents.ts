/** Where a device has holes: what NBD's block status asks. */
import { type Extent } from '../../application-io';
import { logicalBlockSize } from '../../facts/device-limits';
import { type Device } from '../../model/objects';
import { upToDateBacking } from './copies';
import { awaitReadLease, holdsReadLease } from './read-lease';
import { mayStillChange, copiesMayDiffer, readNeedsUuid } from './settle-read';

/**
 * Up to `most` extents from `offset` on, none beyond `end`. Only an UpToDate disk of our own is asked: with quorum and
 * a lease it has every completed write. What is not known to be a hole is data. `done` is called within a later task.
 */
export function findExtents(
  device: Device,
  offset: number,
  end: number,
  most: number,
  done: (extents: Extent[]) => void,
  began = device.resource.time,
): void {
  const { backing } = device;
  const sector = Math.floor(offset / 512);
  const range = { sector, sectors: Math.ceil(end / 512) - sector };
  // A hole is a read of zeros, which must not change either.
  const isUsable = (): boolean =>
    upToDateBacking(device) === backing &&
    device.now.haveQuorum &&
    !readNeedsUuid(device) &&
    !mayStillChange(device, range) &&
    !copiesMayDiffer(device, range);
  const unknown = (): void => done([{ length: end - offset, isHole: false }]);
  if (backing === undefined || !isUsable()) return device.resource.soon(unknown);
  if (!holdsReadLease(device, began))
    return awaitReadLease(device, () => findExtents(device, offset, end, most, done, began));
  const block = logicalBlockSize(device);
  const extents: Extent[] = [];
  const add = (length: number, isHole: boolean): void => {
    const last = extents.at(-1);
    if (last?.isHole === isHole) extents[extents.length - 1] = { length: last.length + length, isHole };
    else if (length > 0) extents.push({ length, isHole });
  };
  const measure = (at: number, isHole: boolean): void =>
    backing.seekData(at, isHole ? 'data' : 'hole', (found) => {
      const rounded = isHole
        ? found - (found % block)
        : Math.max(Math.ceil(found / block) * block, at + block);
      const next = Math.min(end, Math.max(at, rounded));
      add(next - at, isHole);
      if (!isUsable()) unknown();
      else if (next === end || extents.length === most) done(extents);
      else return measure(next, !isHole);
      backing.release();
    });
  backing.hold();
  measure(offset, true);
}

/** Whether an opened disk is this volume's own. Devices can swap their names at a boot (docs/disks.md). */
import { ErrorCode } from '../../../control/contract/codes';
import { type DiskLabel, isSameLabel, labelFor } from '../../../metadata/disk-label';
import { type BackingDevice } from '../../disk/backing-device';
import { type AttachFailure } from '../../disk/open-backing';
import { type Device } from '../../model/objects';

/** Without peers nothing tells a resource from an earlier one of its name, so a copy of an attached disk is taken for a clone. */
const isCloneWithoutPeers = ({ resource }: Device, { resource: name, volume }: DiskLabel): boolean =>
  resource.connections.length === 0 &&
  resource.host.resources.get(name)?.volume(volume)?.backing !== undefined;

/**
 * Labels the disk as this volume's, or refuses it. A renamed or cloned resource also finds another name on its disk, but has had no disk
 * on this host before.
 */
export function claimDisk(device: Device, backing: BackingDevice): AttachFailure | undefined {
  const { superblock, metaDisk } = backing;
  const { resource, vnr } = device;
  const { knownDisks } = resource.host.ports;
  if (knownDisks === undefined) return undefined;
  const [found, own] = [superblock.label, labelFor(resource.name, vnr)];
  const expected = knownDisks.labelOf(resource.name, vnr);
  const isForeign =
    found !== undefined && expected !== undefined && ![own, expected].some((one) => isSameLabel(one, found));
  if (isForeign && !isCloneWithoutPeers(device, found))
    return {
      code: ErrorCode.InvalidRequest,
      info:
        `${metaDisk.path} is the disk of resource ${found.resource}, volume ${found.volume}, not that of ${own.resource}, volume ${vnr}. ` +
        'Devices may have swapped their names: correct `disk` in drbd.conf, best with a name in /dev/disk/by-id. ' +
        knownDisks.howToAdopt(resource.name, vnr),
    };
  backing.formerLabel = found;
  superblock.label = own;
  return undefined;
}

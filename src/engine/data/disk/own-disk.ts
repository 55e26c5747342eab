/** Whether an opened disk is this volume's own. Devices can swap their names at a boot (docs/disks.md). */
import { ErrorCode } from '../../../contract/codes';
import { isNamedFor, isSameLabel, labelFor, otherVolumeText } from '../../../metadata/disk-label';
import { type BackingDevice } from '../../disk/backing-device';
import { type AttachFailure } from '../../disk/open-backing';
import { type Device } from '../../model/objects';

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
  if (isForeign && !isNamedFor({ resource: resource.name, volume: vnr }, backing.dataDisk.path))
    return {
      code: ErrorCode.InvalidRequest,
      info: `${otherVolumeText(metaDisk.path, found, own)} ${knownDisks.howToAdopt(resource.name, vnr)}`,
    };
  backing.formerLabel = found;
  superblock.label = own;
  return undefined;
}

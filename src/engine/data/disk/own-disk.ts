/** Whether an opened disk is this volume's own. Devices can swap their names at a boot (docs/disks.md). */
import { ErrorCode } from '../../../contract/codes';
import { isSameLabel, labelFor } from '../../../metadata/disk-label';
import { type BackingDevice } from '../../disk/backing-device';
import { type AttachFailure } from '../../disk/open-backing';
import { type Device } from '../../model/objects';

/**
 * LINSTOR names each device after its resource and volume, so the names cannot swap. It deletes a resource by `down` alone, and may then
 * restore another one's snapshot under the same name.
 */
const isNamedFor = ({ resource, vnr }: Device, { dataDisk }: BackingDevice): boolean =>
  /^(?:Linstor-Crypt-)?(.*)_(\d{5})(?:\.img)?$/
    .exec(dataDisk.path.split('/').at(-1) ?? '')
    ?.slice(1)
    .join() === [resource.name, String(vnr).padStart(5, '0')].join();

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
  if (isForeign && !isNamedFor(device, backing))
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

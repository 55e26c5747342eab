/** The one place where our disk becomes UpToDate, on evidence that it holds every completed write. Lint and an invariant enforce that. */
import { DiskState } from '../../contract/states';
import { isUnknownTo, mayBeUpToDate, mayReturnToUpToDate, primaryUsesOtherData } from '../facts/data-trust';
import { missesFarWrites } from '../facts/far-primaries';
import { type Device } from '../model/objects';
import { type DeviceChange, openChange } from '../model/state-change';

const allowsReturn = (node: DeviceChange): boolean => mayReturnToUpToDate(node, 'new');
const seesAllPrimaries = ({ device }: DeviceChange): boolean => !missesFarWrites(device.resource);
/** A diskless peer exposes a UUID that our disk never had. It may have been Primary until a moment ago. */
const missesExposedUuid = ({ device, peers }: DeviceChange): boolean =>
  peers.some((peer) => peer.new.pdsk === DiskState.Diskless && isUnknownTo(device, peer.peerDevice.peerUuid));

/** Each kind of evidence, and what it still requires. */
const EVIDENCE = {
  /** `primary --force`, or `new-current-uuid` here or on the peer. */
  operator: () => true,
  /** A resync from a stable UpToDate source has ended without errors. */
  resync: seesAllPrimaries,
  /** The attach handshake with UpToDate peers found nothing to resync. They may have answered before a Primary's new UUID came. */
  attach: (node: DeviceChange) =>
    seesAllPrimaries(node) && !primaryUsesOtherData(node, 'new') && !missesExposedUuid(node),
  /** A diskless Primary exposes our current UUID; or the last Primary does, and all other disks have it too. */
  'diskless-primary': allowsReturn,
  /** An UpToDate peer has our current UUID, and there is nothing to resync. */
  'equal-peer': allowsReturn,
  /** A two-phase commit has found no Primary that writes without us. */
  cluster: allowsReturn,
  /** The disk was a Primary's UpToDate disk when the daemon was restarted, and its meta-data still say so. */
  restart: allowsReturn,
  /** The disk was UpToDate, and no peer says otherwise. */
  'meta-data': (node: DeviceChange) => mayBeUpToDate(node, 'new'),
};
export type Evidence = keyof typeof EVIDENCE;

/** Within a transaction. False: something forbids it (data-trust.ts), and the disk stays as it is. */
export function raiseDisk(device: Device, evidence: Evidence): boolean {
  const { resource } = device;
  const node = openChange(resource, '').devices.find((one) => one.device === device);
  if (node === undefined || !EVIDENCE[evidence](node)) return false;
  device.next.disk = DiskState.UpToDate;
  resource.transaction.raised.add(device.vnr);
  return true;
}

/** Our disk has the same data as a peer's, so it takes that disk's state. */
export function adoptDiskState(device: Device, peerDisk: DiskState, evidence: Evidence): void {
  if (peerDisk === DiskState.UpToDate) raiseDisk(device, evidence);
  else device.next.disk = peerDisk;
}

/** resize (engine.md 9.9): agreed by all reachable nodes. Sizes in sectors. */
import { ErrorCode, isSuccess, StateCode } from '../../contract/codes';
import { type ControlReply, type Resize } from '../../contract/requests';
import { Role } from '../../contract/states';
import { type ActivityLogGeometry } from '../../metadata/layout';
import { DDS } from '../../wire/packets';
import { UUID_FLAG } from '../../wire/uuids110';
import { type BackingDevice } from '../disk/backing-device';
import { type DisksFollowed } from '../disk/follow-disks';
import { isDetached } from '../facts/data-trust';
import { peerSays } from '../facts/derived';
import { determineSize, misses, sizeText } from '../facts/device-size';
import { EMPTY_CHANGE } from '../model/change-words';
import { changeOptionsOfDisk } from '../model/device-disk';
import { logLine } from '../model/object-log';
import { type Device, directlyConnected, ownNode, type PeerDevice } from '../model/objects';
import { forgetRefusal, noteDiskRefusal } from '../model/refusals';
import { type ClusterChange } from '../model/twopc-state';
import { ALL_NODES, NO_NODES, type NodeMask } from '../node-mask';
import { reconcile } from '../reconcile/reconcile';
import {
  applyAgreedSize,
  isDiskfulPrimary,
  maximumSize,
  mayBeResized,
  resyncsInTurns,
} from '../size/cluster-resize';
import { whyNotShrinkTo } from '../size/data-in-the-way';
import { followDeviceDisks } from '../size/look-at-disks';
import { afterDeferred } from '../state/transaction';
import { changeClusterWide } from '../twopc/coordinator';
import { type Answer, invalid, OK, refuse } from './answer';

/** Limits for the size of the activity log's area, in KiB. */
const LARGEST_LOG = 16 * 1024 * 1024;
const SMALLEST_LOG = 32;
/** Sizes are rounded down to these. */
const PAGE_SECTORS = 8;

export function resize(device: Device, request: Resize, answer: Answer): void {
  const { backing } = device;
  if (backing === undefined) return answer(refuse(ErrorCode.NoDisk));
  if (!mayBeResized(device)) return answer(refuse(ErrorCode.ResizeResync));
  const geometry = wantedGeometry(backing, request);
  if (typeof geometry === 'number') return answer(refuse(geometry));
  // Our vote in that resize may have promised the space that a larger activity log would take.
  if (geometry !== undefined && device.resource.twopc.remote?.resize?.volume === device.vnr)
    return answer(refuse(StateCode.InTransientState, 'The device is being resized: try again.'));
  const followed = (result: DisksFollowed): void => {
    const defect = backing.scope.isOver ? ErrorCode.NoDisk : REFUSALS[result];
    if (defect !== undefined) return answer(refuse(defect));
    if (geometry !== undefined && result === 'moved') {
      const layout = `al-stripes = ${geometry.alStripes}, al-stripe-size-kB = ${geometry.alStripeSize4k * 4}`;
      logLine(device, 'info', `Changed AL layout to ${layout}`);
    }
    if (!mayBeResized(device)) return answer(refuse(ErrorCode.ResizeResync));
    agree(device, backing, request, answer);
  };
  const { size = 0 } = request;
  if (size === 0 || size >= device.size) return followDeviceDisks(device, followed, geometry);
  whyNotShrinkTo(device, backing, size, (reason) => {
    if (backing.scope.isOver) answer(refuse(ErrorCode.NoDisk));
    else if (reason !== undefined) answer(invalid(reason));
    else followDeviceDisks(device, followed, geometry);
  });
}

/** The other geometry of the activity log that is asked for, if any, or the code that refuses it. */
function wantedGeometry(
  { superblock }: BackingDevice,
  { alStripes, alStripeSize }: Resize,
): ActivityLogGeometry | number | undefined {
  if (alStripes === undefined && alStripeSize === undefined) return undefined;
  const stripes = alStripes ?? superblock.alStripes;
  const stripeKib = alStripeSize ?? superblock.alStripeSize4k * 4;
  if (stripes * stripeKib > LARGEST_LOG) return ErrorCode.MetaLayoutTooBig;
  if (stripes * stripeKib < SMALLEST_LOG || stripeKib < 4) return ErrorCode.MetaLayoutTooSmall;
  return { alStripes: stripes, alStripeSize4k: Math.floor(stripeKib / 4) };
}

const REFUSALS: Partial<Record<DisksFollowed, number>> = {
  'too-small': ErrorCode.ImplicitShrink,
  'log-does-not-fit': ErrorCode.MetaLayoutNoFit,
  failed: ErrorCode.MetaIo,
};

/** Asks to resync new storage one peer at a time, unless a diskful Primary with the kernel module would set no bits for it. */
function resyncFlags({ resource, peerDevices }: Device): number {
  const setsBits = (peer: PeerDevice): boolean =>
    peer.connection.now.peerRole !== Role.Primary ||
    isDetached(peer.now.pdsk) ||
    peerSays(peer, UUID_FLAG.FROM_UDRBD);
  return resyncsInTurns(resource) && peerDevices.every(setsBits) ? DDS.NO_RESYNC | DDS.IN_TURNS : 0;
}

/** Agrees on the new size, after the size of our disks has been read again. */
function agree(device: Device, backing: BackingDevice, request: Resize, answer: Answer): void {
  const { resource } = device;
  const userSize = request.size ?? 0;
  const own = maximumSize(device);
  if (userSize > own) return answer(refuse(ErrorCode.DiskTooSmall, ...noteSmallMetaDisk(device, backing)));
  const ddsFlags =
    (request.assumePeerHasSpace ? DDS.ASSUME_UNCONNECTED_PEER_HAS_SPACE : 0) |
    (request.assumeClean ? DDS.NO_RESYNC : resyncFlags(device));
  let shrinks = false;
  const before = device.size;
  forgetRefusal(device);
  const alone = (): void => void (shrinks = !resizeAlone(device, userSize, ddsFlags));
  const agreed = (size: number, diskfulPrimaries: NodeMask): void => {
    const plan = { size, userSize, ddsFlags, diskfulPrimaries };
    applyAgreedSize(device, { ...plan, committedBy: NO_NODES, committedTo: ALL_NODES });
    reconcile(device);
  };
  const change: ClusterChange = {
    kind: 'resize',
    options: { tag: 'resize' },
    volume: device.vnr,
    resize: { device, userSize, ddsFlags, alone, agreed },
    edit: () => undefined,
    word: () => EMPTY_CHANGE,
  };
  changeClusterWide(resource, change, (code, infoTexts) =>
    afterDeferred(resource, () => {
      if (shrinks) answer(refuse(ErrorCode.ImplicitShrink));
      else if (!isSuccess(code)) answer(refuse(code, ...infoTexts));
      else answer(userSize === 0 ? explainLimit(device, before) : checkReached(device, userSize));
    }),
  );
}

/** The kernel module takes `--size` as an upper limit, and succeeds with less. */
function checkReached(device: Device, wanted: number): ControlReply {
  const { backing, size, resource } = device;
  if (backing === undefined || size + PAGE_SECTORS > wanted) return OK;
  const cause = causeOfLimit(device, backing);
  return refuse(
    ErrorCode.DiskTooSmall,
    `The size is ${sizeText(size)}, not ${sizeText(wanted)}: ${cause}. See 'drbdadm why ${resource.name}'.`,
  );
}

function causeOfLimit(device: Device, backing: BackingDevice): string {
  const absent = misses(device, backing, directlyConnected(device.resource));
  noteDiskRefusal(device, {
    kind: 'resize-limited',
    size: device.size,
    possible: backing.maxSectors,
    absent,
  });
  return absent
    ? 'a node with a disk is not connected, so its size is not known'
    : "a peer's disk is not larger, or its meta-disk is too small";
}

/** The text for the user, if the bitmap in external meta-data covers less than the disk. */
function noteSmallMetaDisk(device: Device, backing: BackingDevice): string[] {
  const { size, resource } = device;
  if (backing.metaDisk === backing.dataDisk) return [];
  const possible = Math.floor(backing.dataDisk.size / 512);
  if (backing.maxSectors >= possible) return [];
  noteDiskRefusal(device, { kind: 'meta-disk-too-small', size, possible });
  const limit = `The meta-disk ${backing.metaDisk.path} limits the size to ${sizeText(backing.maxSectors)}`;
  return [`${limit}, and the disk has ${sizeText(possible)}. See 'drbdadm why ${resource.name}'.`];
}

/** Explains why the device has not grown to the size of its disk; the kernel module does not. */
function explainLimit(device: Device, before: number): ControlReply {
  const { backing, size, resource } = device;
  if (backing === undefined) return OK;
  if (backing.maxSectors <= size) return { ...OK, infoTexts: noteSmallMetaDisk(device, backing) };
  if (size !== before) return OK;
  const cause = causeOfLimit(device, backing);
  return { ...OK, infoTexts: [`The size is unchanged: ${cause}. See 'drbdadm why ${resource.name}'.`] };
}

/**
 * No peer is connected: grows as far as the known peers' sizes, or `--assume-peer-has-space`, allow. False: the device would shrink without
 * `--size`.
 */
function resizeAlone(device: Device, userSize: number, ddsFlags: number): boolean {
  const { diskOptions, resource } = device;
  if (diskOptions === undefined) return true;
  const assumeSpace = (ddsFlags & DDS.ASSUME_UNCONNECTED_PEER_HAS_SPACE) !== 0;
  changeOptionsOfDisk(device, { size: userSize });
  const size = determineSize(device, assumeSpace);
  if (size < device.size && userSize === 0) {
    changeOptionsOfDisk(device, diskOptions);
    logLine(device, 'warning', `Implicit shrink not allowed. Use --size=${size}s for explicit shrink.`);
    return false;
  }
  if (assumeSpace && size > device.size)
    logLine(device, 'warning', 'Resize forced while not fully connected!');
  const diskfulPrimaries = isDiskfulPrimary(device) ? ownNode(resource) : NO_NODES;
  const plan = { size, userSize, ddsFlags, diskfulPrimaries };
  applyAgreedSize(device, { ...plan, committedBy: NO_NODES, committedTo: NO_NODES });
  return true;
}

/** Which parts of which volumes a scrub reads. */
import { type DeviceSnapshot, type ResourceSnapshot } from '../contract/snapshot';
import { DiskState, Role } from '../contract/states';
import { isConnected, peerName } from '../diagnosis/finding';
import {
  BLOCK,
  covering,
  endOf,
  type Pass,
  type Range,
  type VolumeRecord,
} from '../host-files/scrub/findings';
import { parseSize } from '../lab/size-text';
import { SetupError } from '../command/setup-error';

export interface Wishes {
  readonly only?: readonly Range[] | undefined;
  readonly restart?: boolean | undefined;
  /** Milliseconds after which another pass is due; absent: at once. */
  readonly every?: number | undefined;
}

export interface Task {
  readonly volume: number;
  /** Bytes. */
  readonly size: number;
  readonly ranges: readonly Range[];
  /** Absent: only some ranges are read. */
  readonly pass?: Pass;
}

/** `OFFSET+LENGTH,...`, widened to whole blocks. */
export function parseRanges(text: string): readonly Range[] {
  const ranges = text.split(',').map((word) => {
    const [offset, length, ...rest] = word.trim().split('+').map(parseSize);
    if (offset === undefined || !length || rest.length > 0 || !Number.isSafeInteger(offset + length + BLOCK))
      throw new SetupError(`--only takes ranges of bytes such as 8192+4096,1G+64M, not '${word}'`);
    const first = offset - (offset % BLOCK);
    return { offset: first, length: Math.ceil((offset + length) / BLOCK) * BLOCK - first };
  });
  return covering(ranges);
}

const isGood = (disks: readonly { readonly info: { readonly disk: DiskState } }[]): boolean =>
  disks.every((one) => one.info.disk === DiskState.UpToDate);

/** The timer runs on every node, and one of them scrubs: the Primary, or else the first with UpToDate disks. */
export function isInCharge({ info, nodeId, devices, connections }: ResourceSnapshot): boolean {
  const peers = connections.filter(isConnected);
  const primaries = peers.filter((peer) => peer.info.role === Role.Primary);
  if (info.role === Role.Primary) return primaries.every(({ peerNodeId }) => peerNodeId > nodeId);
  const isBefore = peers.some(({ peerNodeId, peerDevices }) => peerNodeId < nodeId && isGood(peerDevices));
  return primaries.length === 0 && isGood(devices) && !isBefore;
}

const within = (size: number, ranges: readonly Range[]): Range[] =>
  covering(ranges)
    .filter(({ offset }) => offset < size)
    .map((range) => ({ ...range, length: Math.min(size, endOf(range)) - range.offset }));

/** What was found before is always looked at again: it may have been repaired from another node. */
export function planScrub(
  resource: ResourceSnapshot,
  devices: readonly DeviceSnapshot[],
  recordOf: (volume: number) => VolumeRecord,
  { only, restart = false, every }: Wishes,
  now: number,
): readonly Task[] {
  const goesOn = !restart && devices.some(({ volume }) => recordOf(volume).unfinished !== undefined);
  const mayPass = every === undefined || isInCharge(resource);
  const isBack = (host: string): boolean =>
    resource.connections.some((peer) => peerName(peer) === host && isGood(peer.peerDevices));
  return devices.map(({ volume, statistics }) => {
    const size = 512 * (statistics?.size ?? 0);
    if (only !== undefined) return { volume, size, ranges: within(size, only) };
    const { unfinished, last, damaged } = recordOf(volume);
    // A clock that was set back does not put the next pass off.
    const isDue =
      last === undefined || last.missing.some(isBack) || Math.abs(now - last.startedAt) >= (every ?? 0);
    const fresh = isDue ? { startedAt: now, position: 0, repaired: 0, missing: [] } : undefined;
    const pass = mayPass ? (goesOn ? unfinished : fresh) : undefined;
    // A node without a disk has heard of the findings, and cannot look at them.
    const mayLook = mayPass || isGood(devices);
    if (pass === undefined) return { volume, size, ranges: mayLook ? within(size, damaged) : [] };
    const offset = Math.min(size, pass.position) - (Math.min(size, pass.position) % BLOCK);
    return { volume, size, pass, ranges: within(size, [...damaged, { offset, length: size - offset }]) };
  });
}

/** The control commands of ublk, Linux's block devices in user space. The layouts are those of linux/ublk_cmd.h. */
import fs from 'node:fs';
import { IoRing, RingOperation } from './io-ring';
import { checked } from './libc';
import { alignedMemory } from './memory';
import { ioctlNumber } from './processor';

export const UBLK_CONTROL = '/dev/ublk-control';

export const UblkFeature = { recovery: 1 << 3, reissue: 1 << 4, userCopy: 1 << 7, resize: 1 << 10 } as const;

const COMMANDS = {
  GET_DEV_INFO: ['read', 0x02],
  ADD_DEV: ['read-write', 0x04],
  START_DEV: ['read-write', 0x06],
  STOP_DEV: ['read-write', 0x07],
  SET_PARAMS: ['read-write', 0x08],
  START_USER_RECOVERY: ['read-write', 0x10],
  END_USER_RECOVERY: ['read-write', 0x11],
  GET_FEATURES: ['read', 0x13],
  DEL_DEV_ASYNC: ['read', 0x14],
  UPDATE_SIZE: ['read-write', 0x15],
} as const;
const [COMMAND_BYTES, ANY_DEVICE, NO_QUEUE] = [32, 0xffffffff, 0xffff];
/** Size of struct ublksrv_ctrl_dev_info, and offsets in it. */
const Info = { BYTES: 64, QUEUES: 0, DEPTH: 2, LARGEST: 8, ID: 12, FEATURES: 24, MARK: 32 } as const;
/** The same for struct ublk_params, as far as its part for discards. */
const Params = {
  BYTES: 60,
  TYPES: 4,
  ATTRIBUTES: 8,
  SHIFTS: 12,
  LARGEST: 16,
  SIZE: 24,
  DISCARD: 44,
} as const;
const [BASIC_AND_DISCARD, VOLATILE_CACHE_AND_FUA] = [0x3, 0xc];
/** Sectors of one discard or zeroing. */
const LARGEST_RANGE = 1 << 21;

/** The number of a command that io_uring passes to ublk. */
export const ublkOperation = (direction: 'read' | 'read-write', number: number, bytes: number): number =>
  ioctlNumber(direction, 0x75, number, bytes);

let control: { readonly fd: number; readonly ring: IoRing } | undefined;
function openControl(): NonNullable<typeof control> {
  const fd = fs.openSync(UBLK_CONTROL, 'r+');
  try {
    const ring: IoRing = IoRing.open(() => ring.reap(), 'wide');
    return { fd, ring };
  } catch (error) {
    fs.closeSync(fd);
    throw error;
  }
}

/** The result, or a negative errno. The kernel reads `bytes` and writes to them. */
async function send(name: keyof typeof COMMANDS, id: number, value = 0, bytes?: Buffer): Promise<number> {
  const { fd, ring } = (control ??= openControl());
  const memory = bytes && alignedMemory(bytes.length, 8);
  if (bytes) memory?.bytes.set(bytes);
  const command = Buffer.alloc(COMMAND_BYTES);
  command.writeUInt32LE(id, 0);
  command.writeUInt16LE(NO_QUEUE, 4);
  command.writeUInt16LE(bytes?.length ?? 0, 6);
  command.writeBigUInt64LE(BigInt(memory?.address ?? 0), 8);
  command.writeBigUInt64LE(BigInt(value), 16);
  const [direction, number] = COMMANDS[name];
  const result = await new Promise<number>((onResult) => {
    ring.add({
      ...{ operation: RingOperation.command, fd, onWorker: false, address: 0, length: 0, flags: 0, onResult },
      offset: ublkOperation(direction, number, COMMAND_BYTES),
      command: new Uint32Array(command.buffer, command.byteOffset, COMMAND_BYTES / 4),
    });
    ring.submit();
  });
  if (memory) bytes?.set(memory.bytes);
  return result;
}
async function demand(...[name, ...rest]: Parameters<typeof send>): Promise<void> {
  checked(await send(name, ...rest), `ublk ${name}`);
}

/** The bits of `UblkFeature` that this kernel has. */
export async function ublkFeatures(): Promise<number> {
  const features = Buffer.alloc(8);
  await demand('GET_FEATURES', ANY_DEVICE, 0, features);
  return features.readUInt32LE();
}

export interface UblkShape {
  readonly depth: number;
  /** Bytes of a read or write. */
  readonly largest: number;
  readonly features: number;
  /** Any 64 bits, which the kernel keeps. */
  readonly mark: bigint;
}
/** A device with one queue, and no disk yet. Returns its number. */
export async function addUblk({ depth, largest, features, mark }: UblkShape): Promise<number> {
  const info = Buffer.alloc(Info.BYTES);
  info.writeUInt16LE(1, Info.QUEUES);
  info.writeUInt16LE(depth, Info.DEPTH);
  info.writeUInt32LE(largest, Info.LARGEST);
  info.writeUInt32LE(ANY_DEVICE, Info.ID);
  info.writeUInt32LE(features, Info.FEATURES);
  info.writeBigUInt64LE(mark, Info.MARK);
  await demand('ADD_DEV', ANY_DEVICE, 0, info);
  return info.readUInt32LE(Info.ID);
}
/** Undefined if there is no such device. */
export async function ublkMark(id: number): Promise<bigint | undefined> {
  const info = Buffer.alloc(Info.BYTES);
  if (!fs.existsSync(UBLK_CONTROL) || (await send('GET_DEV_INFO', id, 0, info)) < 0) return undefined;
  return info.readBigUInt64LE(Info.MARK);
}

/** Bytes. */
export interface UblkLimits {
  readonly size: number;
  readonly blockSize: number;
  /** 0: no discards. */
  readonly discardGranularity: number;
}
/** Bytes; 0 where a disk does not say. ublk takes only powers of two. */
export interface IoSizes {
  readonly physical: number;
  readonly optimal: number;
  readonly minimum: number;
}
/** Makes the disk, when all tags of its queue are being fetched. `largest`: as it was added. */
export async function startUblk(
  id: number,
  limits: UblkLimits,
  largest: number,
  io?: IoSizes,
): Promise<void> {
  const { size, blockSize, discardGranularity } = limits;
  const params = Buffer.alloc(Params.BYTES);
  params.writeUInt32LE(Params.BYTES);
  params.writeUInt32LE(BASIC_AND_DISCARD, Params.TYPES);
  params.writeUInt32LE(VOLATILE_CACHE_AND_FUA, Params.ATTRIBUTES);
  const usable = (bytes = 0, least: number): number =>
    bytes > least && Number.isInteger(Math.log2(bytes)) ? bytes : least;
  const physical = usable(io?.physical, blockSize);
  const minimum = usable(io?.minimum, physical);
  params.set([blockSize, physical, usable(io?.optimal, minimum), minimum].map(Math.log2), Params.SHIFTS);
  params.writeUInt32LE(largest / 512, Params.LARGEST);
  params.writeBigUInt64LE(BigInt(size / 512), Params.SIZE);
  const discards = discardGranularity === 0 ? 0 : LARGEST_RANGE;
  [discardGranularity || blockSize, discards, LARGEST_RANGE, 1].forEach((value, index) =>
    params.writeUInt32LE(value, Params.DISCARD + 4 * index),
  );
  await demand('SET_PARAMS', id, 0, params);
  await demand('START_DEV', id, process.pid);
}
/** Only with the feature `resize`. */
export const resizeUblk = (id: number, size: number): Promise<void> => demand('UPDATE_SIZE', id, size / 512);

/** 0, or a negative errno: EBUSY until the kernel has seen the last server go. */
export const beginUblkRecovery = (id: number): Promise<number> => send('START_USER_RECOVERY', id);
/** When all tags are being fetched again. The requests that waited follow. */
export const endUblkRecovery = (id: number): Promise<void> => demand('END_USER_RECOVERY', id, process.pid);

/** Waits for the requests that a server has, and fails all others. */
export async function deleteUblk(id: number): Promise<void> {
  // Deleting would stop it too, but under a lock that all ublk devices of the machine share.
  await demand('STOP_DEV', id);
  await demand('DEL_DEV_ASYNC', id);
}

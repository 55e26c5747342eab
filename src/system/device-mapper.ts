/** The table of a device-mapper device, as `dmsetup table` shows it. The layouts are those of linux/dm-ioctl.h. */
import fs from 'node:fs';
import { ioctl } from './device-files';
import { ioctlNumber } from './processor';

/** Offsets in struct dm_ioctl, and in the struct dm_target_spec of a target. */
const Header = {
  BYTES: 312,
  SIZE: 12,
  START: 16,
  TARGETS: 20,
  FLAGS: 28,
  UUID: 176,
  UUID_BYTES: 128,
} as const;
const Target = { BYTES: 40, TYPE: 24 } as const;
const [INTERFACE_VERSION, DM_IOCTL, TABLE_STATUS] = [4, 0xfd, 12];
const [STATUS_TABLE, BUFFER_FULL] = [1 << 4, 1 << 8];

const textAt = (bytes: Buffer, at: number): string => bytes.toString('latin1', at, bytes.indexOf(0, at));

/** The type and the parameters of the device's only target. Undefined if it has several, or without CAP_SYS_ADMIN. */
export async function onlyTargetOf(uuid: string): Promise<readonly string[] | undefined> {
  const control = await fs.promises.open('/dev/mapper/control', 'r').catch(() => undefined);
  if (control === undefined) return undefined;
  const bytes = Buffer.alloc(16384);
  bytes.writeUInt32LE(INTERFACE_VERSION);
  bytes.writeUInt32LE(bytes.length, Header.SIZE);
  bytes.writeUInt32LE(Header.BYTES, Header.START);
  bytes.writeUInt32LE(STATUS_TABLE, Header.FLAGS);
  bytes.write(uuid, Header.UUID, Header.UUID_BYTES, 'latin1');
  const request = ioctlNumber('read-write', DM_IOCTL, TABLE_STATUS, Header.BYTES);
  const result = await ioctl(control.fd, request, bytes).finally(() => control.close());
  const isComplete = result === 0 && (bytes.readUInt32LE(Header.FLAGS) & BUFFER_FULL) === 0;
  if (!isComplete || bytes.readUInt32LE(Header.TARGETS) !== 1) return undefined;
  const target = bytes.readUInt32LE(Header.START);
  return [
    textAt(bytes, target + Target.TYPE),
    ...textAt(bytes, target + Target.BYTES)
      .trim()
      .split(' '),
  ];
}

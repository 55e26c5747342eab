/**
 * A backup as a tar archive, for streams: OPENING_NAME, which tells what follows; an image for each volume; and the
 * description with the checksums. Unpacked, it is the folder of a backup.
 */
export const OPENING_NAME = 'udrbd-backup-begun.json';

export { ARCHIVE_END, archiveHeader, archiveMember } from '../drbdadm/report/archive';

/** Undefined unless it is the header of a member. */
export function memberOf(header: Uint8Array): { readonly name: string; readonly size: number } | undefined {
  const bytes = Buffer.from(header);
  if (bytes.length < 512 || bytes.toString('latin1', 257, 262) !== 'ustar') return undefined;
  const size =
    bytes[124] === 0x80
      ? Number(bytes.readBigUInt64BE(128))
      : Number.parseInt(bytes.toString('latin1', 124, 136), 8);
  return { name: bytes.toString('utf8', 0, 100).split('\0')[0] ?? '', size };
}

/** Refuses layouts that do not fit, and says by how much. */
import { alSectors, INDEX_FLEX_EXTERNAL } from '../metadata/layout';
import { type MetaRecord } from '../metadata/meta-record';
import { DEFAULT_BYTES_PER_BIT } from '../metadata/superblock-flags';
import { layoutOf } from './open-meta-data';
import { refuse, type Tool } from './tool';

const PAGE = 4096;

export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

/** The kernel module attaches indexed meta data only with the default geometry. */
export function requireFixedGeometry({ index }: Tool, record: Readonly<MetaRecord>): void {
  const logKib = alSectors(record) / 2;
  if (index < 0 || (logKib === 32 && record.bmBytesPerBit === DEFAULT_BYTES_PER_BIT)) return;
  refuse(
    10,
    `Meta data at index ${index} asks for an activity log of ${logKib} KB and\n` +
      `${record.bmBytesPerBit} bytes per bitmap bit.  The fixed size slot of an indexed\n` +
      `meta data device takes only 32 KB and ${DEFAULT_BYTES_PER_BIT} bytes per bitmap\n` +
      'bit; DRBD would refuse to attach anything else.\nUse a meta data device of its own instead of an index.\n',
  );
}

/** By how many bytes the device has to grow for `sectors` of data, in steps of 4 KiB; 0 if that does not help. */
export function missingBytes(
  tool: Tool,
  record: Readonly<MetaRecord>,
  deviceBytes: number,
  sectors: number,
): number {
  const fits = (pages: number): boolean =>
    layoutOf(tool, record, deviceBytes + pages * PAGE).usableSectors >= sectors;
  let [tooFew, enough] = [0, Math.ceil(sectors / 4) + 2 ** 16];
  if (tool.index >= 0 || !fits(enough) || enough > 2 ** 40) return 0;
  while (enough - tooFew > 1) {
    const middle = Math.floor((tooFew + enough) / 2);
    if (fits(middle)) enough = middle;
    else tooFew = middle;
  }
  return enough * PAGE;
}

export interface Crowding {
  /** What takes the room, as the subject of a sentence. */
  readonly subject: string;
  readonly note?: string;
  readonly verdict: string;
}

/** Ends the command if the last agreed size no longer fits. */
export function requireRoomForData(
  tool: Tool,
  record: Readonly<MetaRecord>,
  deviceBytes: number,
  why: Crowding,
): void {
  const { usableSectors: usable } = layoutOf(tool, record, deviceBytes);
  const agreed = record.effectiveSize;
  if (agreed <= usable) return;
  const inSectors = usable % 2 !== 0 || agreed % 2 !== 0;
  const size = (sectors: number): string => (inSectors ? counted(sectors, 'sector') : `${sectors / 2} kB`);
  const growth = missingBytes(tool, record, deviceBytes, agreed) / 512;
  const device = `${tool.index === INDEX_FLEX_EXTERNAL ? 'meta data' : 'backing'} device ${tool.deviceName}`;
  const lines = [
    `${why.subject} leaves room for only ${size(usable)} of data,`,
    `while the last agreed device size is ${size(agreed)}.`,
    ...(why.note === undefined ? [] : [why.note]),
    growth > 0 ? 'You need to either' : 'You need to',
    `   * reduce the data area by at least ${size(agreed - usable)}`,
    '     (a DRBD device that is in use somewhere must not be truncated:',
    '     shrink the file system, or whatever else uses it, first)',
    ...(growth > 0 ? [`   * grow the ${device} by at least ${size(growth)}`] : []),
    why.verdict,
  ];
  refuse(10, `${lines.join('\n')}\n`);
}

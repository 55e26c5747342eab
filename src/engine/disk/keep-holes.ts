/** Resync data keep a sparse disk sparse: zeros are not written where the disk has a hole. Space is never given back here. */
import { type DiskWaiter } from '../ports';
import { forAll } from './disk-batch';
import { type WatchedDisk } from './disk-watch';

const BLOCK = 4096;
/** Shorter runs of zeros between data are written: such small holes would only fragment the file. */
const LEAST_HOLE = 32 * 1024;

/** Received data lie at any offset, which a DataView can read. */
function isZeroIn(view: DataView, from: number, to: number): boolean {
  for (let at = from; at < to; at += 4) if (view.getUint32(at) !== 0) return false;
  return true;
}
const viewOf = ({ buffer, byteOffset, length }: Uint8Array): DataView =>
  new DataView(buffer, byteOffset, length);

/** `bytes` is whole sectors. */
export const isZero = (bytes: Uint8Array): boolean => isZeroIn(viewOf(bytes), 0, bytes.length);

/** The start and end of each part that has to be written into a hole. */
function dataRuns(bytes: Uint8Array): [number, number][] {
  const view = viewOf(bytes);
  const runs: [number, number][] = [];
  for (let at = 0; at < bytes.length; at += BLOCK) {
    const end = Math.min(at + BLOCK, bytes.length);
    if (isZeroIn(view, at, end)) continue;
    const last = runs.at(-1);
    if (last !== undefined && at - last[1] < LEAST_HOLE) last[1] = end;
    else runs.push([at, end]);
  }
  return runs;
}

export function writeKeepingHoles(
  disk: WatchedDisk,
  offset: number,
  bytes: Uint8Array,
  waiter: DiskWaiter,
): void {
  const runs = dataRuns(bytes);
  if (runs[0]?.[0] === 0 && runs[0][1] === bytes.length) return disk.write(offset, bytes, false, waiter);
  disk.seek(offset, 'data', (nextData) => {
    if (nextData < offset + bytes.length) return disk.write(offset, bytes, false, waiter);
    const write = ([from, to]: [number, number], part: DiskWaiter): void =>
      disk.write(offset + from, bytes.subarray(from, to), false, part);
    forAll(runs, write, (error) => waiter.onDiskDone(error));
  });
}

export function zeroKeepingHoles(disk: WatchedDisk, offset: number, end: number, waiter: DiskWaiter): void {
  disk.seek(offset, 'data', (nextData) => {
    if (nextData >= end) return waiter.onDiskDone(0);
    const from = Math.max(offset, nextData - (nextData % BLOCK));
    disk.zeroOut(from, end - from, false, waiter);
  });
}

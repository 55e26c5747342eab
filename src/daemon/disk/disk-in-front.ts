/** A disk that passes everything on to another one: for those that stand in front of it and change a little. */
import { type Disk, type DiskWaiter, type SeekWaiter } from '../../engine/ports';
import { type Geometry, ioSizesOf } from './disk-geometry';

export class DiskInFront implements Disk {
  constructor(protected readonly disk: Disk) {}
  get path(): string {
    return this.disk.path;
  }
  get blockSize(): number {
    return this.disk.blockSize;
  }
  get size(): number {
    return this.disk.size;
  }
  get discardZeroes(): boolean {
    return this.disk.discardZeroes;
  }
  get needsWriteBack(): boolean {
    return this.disk.needsWriteBack === true;
  }
  get isOutOfRoom(): boolean {
    return this.disk.isOutOfRoom === true;
  }
  get zeroingFillsPool(): boolean {
    return this.disk.zeroingFillsPool === true;
  }
  get ioSizes(): Geometry['ioSizes'] {
    return ioSizesOf(this.disk);
  }
  get canDiscard(): boolean {
    return this.disk.canDiscard;
  }
  get discardGranularity(): number {
    return this.disk.discardGranularity;
  }
  read(offset: number, into: Uint8Array, waiter: DiskWaiter): void {
    this.disk.read(offset, into, waiter);
  }
  write(offset: number, from: Uint8Array, fua: boolean, waiter: DiskWaiter): void {
    this.disk.write(offset, from, fua, waiter);
  }
  flush(waiter: DiskWaiter): void {
    this.disk.flush(waiter);
  }
  discard(offset: number, length: number, waiter: DiskWaiter): void {
    this.disk.discard(offset, length, waiter);
  }
  zeroOut(offset: number, length: number, mayUnmap: boolean, waiter: DiskWaiter): void {
    this.disk.zeroOut(offset, length, mayUnmap, waiter);
  }
  seek(offset: number, what: 'data' | 'hole', waiter: SeekWaiter): void {
    this.disk.seek(offset, what, waiter);
  }
  dropCache(): void {
    this.disk.dropCache?.();
  }
  abandon(waiter: DiskWaiter): void {
    this.disk.abandon(waiter);
  }
  refreshSize(waiter: DiskWaiter): void {
    this.disk.refreshSize(waiter);
  }
  close(waiter: DiskWaiter): void {
    this.disk.close(waiter);
  }
}

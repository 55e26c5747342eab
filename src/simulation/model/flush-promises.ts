import { isAncestor, type Position } from './write-history';

/**
 * What was flushed while two disks counted: whatever becomes of one host or disk, it is there after convergence. All that a flush covers is known by
 * the last position of each line of writes.
 */
export class FlushPromises {
  private positions: Position[] = [];

  add(position: Position): void {
    if (this.positions.some((promised) => isAncestor(position, promised))) return;
    this.positions = [...this.positions.filter((promised) => !isAncestor(promised, position)), position];
  }
  /** The operator invalidated all disks: nobody is bound to what they held. */
  giveUp(): void {
    this.positions = [];
  }
  /**
   * Does a disk at `position` lack anything of it? `holds` looks at the disk: others may have given up what it kept, so that what was
   * written to it since looks like another branch.
   */
  isBrokenAt(position: Position, holds: (promised: Position) => boolean): boolean {
    return this.positions.some((promised) => !isAncestor(promised, position) && !holds(promised));
  }
}

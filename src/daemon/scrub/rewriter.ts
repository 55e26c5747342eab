/**
 * Puts the right data on the wrong disks. A node can write its own disk; the others only get the writes of a Primary. These go
 * to the good disks too, and change nothing there.
 */
import { Role } from '../../control/contract/states';
import { type Range } from '../../control/scrub/findings';
import { type Opener } from '../../engine/application-io';
import { type RangeWatch, rewriteOwnCopy, upToDateBacking } from '../../engine/data/reads/copies';
import { type Host } from '../../engine/host';
import { type Device } from '../../engine/model/objects';
import { Errno, type ErrnoCode } from '../../engine/ports';
import { otherPrimaries, ownName } from './disks';
import { inSectors } from './read-copies';
import { type Steps, wait } from './steps';

export class Rewriter {
  private opener: Opener | undefined;
  /** An open that ends after `release` closes at once. */
  private attempt: object | undefined;

  constructor(
    private readonly host: Host,
    private readonly device: Device,
  ) {}

  private isOwn(wrong: readonly string[]): boolean {
    return wrong.length === 1 && wrong[0] === ownName(this.device);
  }
  /** With two Primaries, the write could meet one of the other's application. */
  reaches(wrong: readonly string[]): boolean {
    return this.isOwn(wrong) || (this.opener !== undefined && otherPrimaries(this.device).length === 0);
  }
  /** Opens the device for writing, which promotes this node if none is Primary and auto-promote is on. False if that has not helped. */
  *reachPeers(): Steps<boolean> {
    const { device } = this;
    const { now, options } = device.resource;
    const mayWrite = now.role === Role.Primary || options.autoPromote;
    if (this.opener !== undefined || !mayWrite || otherPrimaries(device).length > 0) return false;
    const attempt = (this.attempt = {});
    return yield* wait<boolean>((done) =>
      this.host.exported(device).open({ command: 'udrbd scrub', pid: process.pid }, true, false, {
        onOpened: (opener) => {
          if (this.attempt === attempt) this.opener = opener;
          else opener.close();
          done(true);
        },
        onOpenFailed: () => done(false),
      }),
    );
  }
  release(): void {
    this.opener?.close();
    this.opener = this.attempt = undefined;
  }

  /** Only if nothing has been written there since `watch` began; else EAGAIN. */
  write(
    watch: RangeWatch,
    block: Range,
    data: Uint8Array,
    wrong: readonly string[],
    onIoDone: (error: ErrnoCode) => void,
  ): void {
    const { device, opener } = this;
    const backing = upToDateBacking(device);
    const isObsolete = (): boolean => !watch.quietness()(inSectors(block));
    if (!this.reaches(wrong) || isObsolete()) onIoDone(Errno.EAGAIN);
    else if (!this.isOwn(wrong)) opener?.write(block.offset, data, true, { onIoDone, isObsolete });
    else if (backing === undefined) onIoDone(Errno.EAGAIN);
    else rewriteOwnCopy(device, backing, block.offset / 512, data, onIoDone);
  }
}

/**
 * Puts the right data on the wrong disks. A node can write its own disk; the others only get the writes of a Primary. These go
 * to the good disks too, and change nothing there.
 */
import { type Range } from '../../host-files/scrub/findings';
import { type Opener } from '../../engine/application-io';
import { Errno, type ErrnoCode } from '../../engine/ports';
import { type CopyWatch, type VolumeCopies } from '../../engine/volume-copies';
import { type Steps, wait } from './steps';

export class Rewriter {
  private opener: Opener | undefined;
  /** An open that ends after `release` closes at once. */
  private attempt: object | undefined;

  /** Bytes that it has written as an application would. */
  traffic = 0;

  constructor(private readonly volume: VolumeCopies) {}

  private isOwn(wrong: readonly string[]): boolean {
    return wrong.length === 1 && wrong[0] === this.volume.ownName;
  }
  /** With two Primaries, the write could meet one of the other's application. */
  reaches(wrong: readonly string[]): boolean {
    return this.isOwn(wrong) || (this.opener !== undefined && this.volume.otherPrimaries.length === 0);
  }
  /** Opens the device for writing, which promotes this node if none is Primary and auto-promote is on. False if that has not helped. */
  *reachPeers(): Steps<boolean> {
    const { volume } = this;
    const mayWrite = volume.isPrimary || volume.autoPromotes;
    if (this.opener !== undefined || !mayWrite || volume.otherPrimaries.length > 0) return false;
    const attempt = (this.attempt = {});
    return yield* wait<boolean>((done) =>
      volume.exported.open({ command: 'udrbd scrub', pid: process.pid }, true, false, {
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
    watch: CopyWatch,
    block: Range,
    data: Uint8Array,
    wrong: readonly string[],
    onIoDone: (error: ErrnoCode) => void,
  ): void {
    const isObsolete = (): boolean => !watch.quietness()(block);
    if (!this.reaches(wrong) || isObsolete()) onIoDone(Errno.EAGAIN);
    else if (this.isOwn(wrong)) this.volume.rewriteOwn(block.offset, data, onIoDone);
    else {
      this.traffic += data.length;
      this.opener?.write(block.offset, data, true, { onIoDone, isObsolete });
    }
  }
}

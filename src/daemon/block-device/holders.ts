/** Who holds a block device, as the search for openers (openers.ts) tells it. */
import fs from 'node:fs';
import { isUdev } from '../../engine/application-io';

export interface Holder {
  readonly command: string;
  /** 0: the kernel. */
  readonly pid: number;
  readonly write: boolean;
  /** Opened with O_NDELAY. */
  readonly nonBlocking: boolean;
  /** Of a process that has it open. */
  readonly fd?: string;
  /**
   * Opened as `/dev/loopN`, so perhaps not as a volume at all: by a program that lists loop devices, or that was
   * offered the same free one as the daemon. losetup and mount keep that open for writing while they wait to try again.
   */
  readonly isByLoopName?: true;
  /** Of a mounted file system, as its mount namespace names it. */
  readonly mountPoint?: string;
}

/** The program by which the daemon has the page cache written back. */
export const FLUSHER = 'blockdev';

/** Neither udev's look nor a flush is a use: nobody waits for its end. */
export const usersAmong = (holders: readonly Holder[] = []): readonly Holder[] =>
  holders.filter(({ command, write }) => !isUdev(command) && (write || command !== FLUSHER));

/** Unlike most of /proc/PID, this takes no lock and no reference that could make the reader wait. */
export function commandOf(pid: number): string | undefined {
  try {
    return fs.readFileSync(`/proc/${pid}/comm`, 'utf8').trimEnd() || undefined;
  } catch {
    return undefined;
  }
}

/**
 * Whoever has claimed a device without showing in /proc: a file system on a partition, in another PID namespace, or
 * mounted nowhere any more. It is asked for again at every look.
 */
export const unseenClaimant = (write: boolean): Holder => ({
  command: 'kernel',
  pid: 0,
  write,
  nonBlocking: false,
});

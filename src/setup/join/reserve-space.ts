/** Nodes that are alike run full together, so a disk file takes its space when it is made, unless `init` had `--thin`. */
import { say } from '../../program/write-line';
import { markReserved } from '../../system/reserved-files';
import { type Cluster } from '../cluster';
import { SetupError } from '../../command/setup-error';
import { lackOfRoom } from '../sparse-files';
import { roughSize } from '../../diagnosis/quantities';
import { errorText } from '../../program/system-error';
import { reserveNow } from '../../system/file-calls-now';

export function checkRoom(cluster: Cluster, disk: string): void {
  const lack = lackOfRoom(cluster, disk);
  if (lack !== undefined) throw new SetupError(lack);
}

/** Enlarges the file if it ends before `to`. Nothing may write to the range meanwhile: some file systems need zeros written. */
export function reserve(disk: string, from: number, to: number): void {
  say(1, `# reserve ${roughSize(to - from)} for ${disk}`);
  try {
    // Not by fallocate(1): before util-linux 2.40, its --posix exits with 0 after any failure.
    reserveNow(disk, from, to - from);
  } catch (error) {
    throw new SetupError(
      `cannot reserve the space of ${disk}: ${errorText(error)}. Make room or raise its quota, or give 'udrbd init --from' the option --thin.`,
    );
  }
  if (!markReserved(disk))
    say(
      1,
      `Warning: the file system of ${disk} has no extended attributes, so a discard gives its space away.`,
    );
}

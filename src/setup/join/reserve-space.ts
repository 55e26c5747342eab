/** Nodes that are alike run full together, so a disk file takes its space when it is made, unless `init` had `--thin`. */
import { say } from '../../program/write-line';
import { markReserved } from '../../system/reserved-files';
import { type Cluster } from '../cluster';
import { SetupError } from '../../command/setup-error';
import { lackOfRoom } from '../sparse-files';
import { run } from '../../command/programs';

export function checkRoom(cluster: Cluster, disk: string): void {
  const lack = lackOfRoom(cluster, disk);
  if (lack !== undefined) throw new SetupError(lack);
}

/** Enlarges the file if it ends before `to`. Nothing may write to the range meanwhile: some file systems need zeros written. */
export function reserve(disk: string, from: number, to: number): void {
  run('fallocate', '--posix', `--offset=${from}`, `--length=${to - from}`, disk);
  if (!markReserved(disk))
    say(
      1,
      `Warning: the file system of ${disk} has no extended attributes, so a discard gives its space away.`,
    );
}

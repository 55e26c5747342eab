/** A snapshot as the source of a restore: `restic:REPOSITORY` for the latest, or `restic:REPOSITORY#ID`. */
import fs from 'node:fs';
import { Restic } from '../../command/restic';
import { SetupError } from '../../command/setup-error';
import { type ResourceSnapshot } from '../../contract/snapshot';
import { failureOf, startProgram } from '../../program/run-to-end';
import { openPipe } from '../../system/descriptors';
import { areBackupsOf, currentUuidsOf } from '../owner';
import { Input } from '../restore/image-source';
import { openArchive, type StoredBackup } from '../restore/stored-backup';
import { ARCHIVE_NAME, snapshotsOf, uuidTags } from './snapshots';

export class ResticSource {
  /** `resource`: whose latest snapshot is meant. One that is named by its id may be any resource's. */
  static async find(repositoryAndId: string, resource: string): Promise<ResticSource> {
    const [, repository = repositoryAndId, given] = /^(.*)#([\da-f]{8,64})$/.exec(repositoryAndId) ?? [];
    const restic = new Restic(repository);
    const id = given ?? (await snapshotsOf(restic, resource)).at(-1)?.id;
    if (id === undefined)
      throw new SetupError(
        `restic:${repository} has no backup of ${resource}. 'restic snapshots' lists what it has`,
      );
    return new ResticSource(restic, id);
  }

  private constructor(
    private readonly restic: Restic,
    private readonly id: string,
  ) {}

  /** A stream, and the restic that feeds it ends with this process at the latest. */
  async open(): Promise<StoredBackup & Disposable> {
    const { restic, id } = this;
    const { reading, writing } = openPipe();
    // Without a lock, which a restic that is not read to its end would leave behind.
    const child = startProgram(restic.command('dump', '--no-lock', id, `/${ARCHIVE_NAME}`), {
      stdio: ['ignore', writing, 'pipe'],
      env: restic.env,
    });
    fs.closeSync(writing);
    const input = await Input.ofStream(`snapshot ${id.slice(0, 8)}`, reading, failureOf(child, 'restic'));
    return { ...(await openArchive(input)), [Symbol.dispose]: () => void child.kill('SIGKILL') };
  }

  /** After a restore: that resource may continue the backups, on any of its nodes. */
  async noteHeir(resource: ResourceSnapshot): Promise<void> {
    const all = await snapshotsOf(this.restic, resource.name);
    const latest = all.at(-1);
    const isOfLatestChain = all.some(({ id, chain }) => id.startsWith(this.id) && chain === latest?.chain);
    if (latest !== undefined && isOfLatestChain && !areBackupsOf(resource, all.toReversed()))
      await this.restic.run('tag', `--add=${uuidTags(currentUuidsOf(resource)).join(',')}`, latest.id);
  }
}

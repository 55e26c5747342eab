/** What a repair overwrites, as a tar archive with a file HOST/VOLUME/OFFSET for each range. */
import fs from 'node:fs';
import path from 'node:path';
import { reserveOf } from '../channel/backup-line';
import { errorText } from '../program/system-error';
import { type OldData } from '../channel/scrub-line';
import { ARCHIVE_END, archiveMember } from '../drbdadm/report/archive';
import { SetupError } from '../command/setup-error';

interface Run {
  readonly host: string;
  readonly offset: number;
  end: number;
  readonly parts: Buffer[];
}

function runsOf(old: readonly OldData[]): readonly Run[] {
  const runs: Run[] = [];
  for (const { host, offset, base64 } of old) {
    const data = Buffer.from(base64, 'base64');
    const before = runs.findLast((run) => run.host === host && run.end === offset);
    const run = before ?? { host, offset, end: offset, parts: [] };
    if (before === undefined) runs.push(run);
    run.parts.push(data);
    run.end += data.length;
  }
  return runs;
}

/** A host's name has 64 bytes at most, and that of a connection may hold anything. */
const folderFor = (host: string): string => host.replace(/[^\w.-]|^\./g, '_').slice(0, 64);

export class SavedBlocks {
  /** Made by the first repair. */
  file: string | undefined;
  private fd: number | undefined;
  private length = 0;

  constructor(
    private readonly folder: string,
    private readonly resource: string,
  ) {}

  /** They are on stable storage when it returns. */
  add(volume: number, old: readonly OldData[]): void {
    const members = runsOf(old).map(({ host, offset, parts }) =>
      archiveMember(`${folderFor(host)}/${volume}/${offset}`, Buffer.concat(parts), Date.now()),
    );
    const bytes = Buffer.concat([...members, ARCHIVE_END]);
    try {
      const { bavail, blocks, bsize } = fs.statfsSync(this.folder);
      if (blocks > 0 && bavail * bsize - bytes.length < reserveOf(blocks * bsize))
        throw new Error('its file system is nearly full');
      this.fd ??= this.create();
      for (let done = 0; done < bytes.length;)
        done += fs.writeSync(this.fd, bytes, done, bytes.length - done, this.length + done);
      fs.fdatasyncSync(this.fd);
      this.length += bytes.length - ARCHIVE_END.length;
    } catch (error) {
      throw new SetupError(
        `${this.folder} cannot keep the blocks that a repair would overwrite: ${errorText(error)}. Choose another folder with --save`,
      );
    }
  }
  private create(): number {
    const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
    const file = path.join(this.folder, `${encodeURIComponent(this.resource)}-${time}-${process.pid}.tar`);
    const fd = fs.openSync(file, 'wx', 0o600);
    const folder = fs.openSync(this.folder, 'r');
    fs.fsyncSync(folder);
    fs.closeSync(folder);
    this.file = file;
    return fd;
  }
}

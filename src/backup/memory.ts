/** What this node remembers of its good backups: where each chain is, and how far each program has come. */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { backupMemoryFolder } from '../host-files/backup-records';
import { errorCode } from '../program/system-error';
import { replaceFile } from './stable-files';
import { type Subject } from '../command/subject';

type Fields = Readonly<Record<string, string | undefined>>;

export class Memory {
  private readonly file: string;

  /** `key`: what it is about. */
  constructor(
    { directory, resource }: Subject,
    private readonly key: readonly unknown[],
  ) {
    const name = createHash('sha256').update(JSON.stringify(key)).digest('hex').slice(0, 32);
    this.file = path.join(backupMemoryFolder(directory, resource.name), name);
  }

  /** Empty if there is none yet. */
  read(): Fields {
    try {
      return { ...JSON.parse(fs.readFileSync(this.file, 'utf8')) };
    } catch (error) {
      if (error instanceof SyntaxError || errorCode(error) === 'ENOENT') return {};
      throw error;
    }
  }
  write(fields: Fields): void {
    fs.mkdirSync(path.dirname(this.file), { recursive: true, mode: 0o700 });
    replaceFile(this.file, JSON.stringify({ kind: this.key[0], ...fields }));
  }
}

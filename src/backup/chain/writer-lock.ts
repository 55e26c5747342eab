/** One writer of a chain at a time, also among nodes. sshfs and some NFS mounts keep flock(2) local, so a file names the writer, too. */
import fs from 'node:fs';
import path from 'node:path';
import { lockNow } from '../../host-files/file-lock';
import { isConnected, peerName } from '../../diagnosis/finding';
import { errorCode, errorText } from '../../program/system-error';
import { SetupError } from '../../command/setup-error';
import { Guardian } from '../guardian';
import { syncFolder } from '../stable-files';
import { type Subject } from '../../command/subject';

export class ChainInUse extends SetupError {}

export class WriterLock {
  private readonly file: string;
  private readonly text: string;
  private readonly guardian: Guardian;

  /** Makes the folder. Throws `ChainInUse`. */
  constructor(
    { host, resource }: Subject,
    private readonly folder: string,
  ) {
    this.file = path.resolve(folder, '.writer');
    this.text = `${host} ${process.pid}`;
    if (['held', 'failed'].includes(lockNow(this.openLockFile())))
      throw new ChainInUse(`another backup is writing to ${folder}`);
    // Only a power cut leaves the file behind. That node's next run removes it, or ours if that node is away.
    const [holder = ''] = this.holder()?.split(' ') ?? [];
    const isAtWork = resource.connections.some((peer) => isConnected(peer) && peerName(peer) === holder);
    if (isAtWork || !this.claim())
      throw new ChainInUse(
        `a backup on ${holder || 'another node'} is writing to ${folder}. If none is running there, delete ${this.file}`,
      );
    this.guardian = new Guardian('[ "$(cat -- "$1")" != "$2" ] || rm -f -- "$1"', [this.file, this.text]);
  }

  /** It stays open, and locked, until this process ends. */
  private openLockFile(): number {
    try {
      fs.mkdirSync(this.folder, { recursive: true, mode: 0o700 });
      syncFolder(path.dirname(path.resolve(this.folder)));
      return fs.openSync(path.join(this.folder, '.lock'), 'a', 0o600);
    } catch (error) {
      throw new SetupError(`${this.folder} cannot be the folder of a chain: ${errorText(error)}`);
    }
  }
  private holder(): string | undefined {
    return fs.existsSync(this.file) ? fs.readFileSync(this.file, 'utf8') : undefined;
  }
  private claim(): boolean {
    if (this.holder() !== undefined) fs.rmSync(this.file, { force: true });
    try {
      fs.writeFileSync(this.file, this.text, { flag: 'wx', mode: 0o600, flush: true });
      return true;
    } catch (error) {
      if (errorCode(error) === 'EEXIST') return false;
      throw new SetupError(`${this.folder} cannot be written to: ${errorText(error)}`);
    }
  }

  get isHeld(): boolean {
    return this.holder() === this.text;
  }
  /** Before each step that changes which points there are. */
  confirm(): void {
    if (!this.isHeld)
      throw new SetupError(`another node has taken ${this.folder} over, or its storage is gone`);
  }
  release(): Promise<void> {
    return this.guardian.cleanUp();
  }
}

/**
 * Notices that a disk file was written to while no daemon had it, as by fsck, from its time of modification. After a detach that
 * time is known exactly. After a crash it cannot be later than the daemon's last sign of life, or than the boot.
 * A block device has no such time.
 */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { ChangeFiles } from './change-files';

/** Milliseconds: between two signs of life; by which the last write may follow the last sign; that an attach or a detach waits for the files here. */
const [SIGN_EVERY, SIGN_LASTS, PATIENCE] = [500, 2000, 2000];
/** Milliseconds. `drbdmeta apply-al` puts the time back only to the microsecond. */
const SAME_TIME = 0.01;
const ATTACHED = 'attached';

const statusOf = (file: string): Promise<fs.Stats | undefined> =>
  fs.promises.stat(file).catch(() => undefined);

/** One attachment of a minor's data disk. What fails here makes the next backup a full one at worst. */
export class DetachedWrites {
  private readonly files: ChangeFiles;
  /** ATTACHED, or the disk's time of modification at the detach. */
  private readonly record: string;
  /** In the run directory, so it costs no write to a disk, and is gone after a boot. */
  private readonly signOfLife: string;
  /** The disk is a file, and is still ours. */
  private isWatched = false;
  private timer: NodeJS.Timeout | undefined;
  private work: Promise<unknown> = Promise.resolve();

  constructor(
    runDirectory: string,
    minor: number,
    private readonly disk: string,
  ) {
    this.files = new ChangeFiles(runDirectory, minor);
    this.record = `${this.files.folder}.disk`;
    this.signOfLife = path.join(runDirectory, `tracking-${minor}`);
  }

  /** Before the first write. */
  async attached(): Promise<void> {
    const status = await statusOf(this.disk);
    if (status?.isFile() !== true) return;
    this.isWatched = true;
    await this.inTurn(async () => {
      if ((await statusOf(this.files.folder)) === undefined)
        return fs.promises.rm(this.record, { force: true });
      if (await this.isForeign(status.mtimeMs)) await this.files.noteDetachedWrite();
      return this.beginSigns();
    });
  }
  /** A backup makes a checkpoint. Without one there is nothing to protect, and no timer runs. */
  tracked(): void {
    void this.inTurn(() => this.beginSigns());
  }
  /** After the last write. */
  async detached(): Promise<void> {
    const wasTracked = this.timer !== undefined;
    this.abandon();
    if (!wasTracked) return;
    await this.inTurn(async () => {
      await this.store(String((await fs.promises.stat(this.disk)).mtimeMs));
      await fs.promises.rm(this.signOfLife);
    });
  }
  /** As if the daemon had died. */
  abandon(): void {
    clearTimeout(this.timer);
    [this.timer, this.isWatched] = [undefined, false];
  }

  private async isForeign(modified: number): Promise<boolean> {
    const recorded = await fs.promises.readFile(this.record, 'utf8').catch(() => undefined);
    // Version 0.2 kept none.
    if (recorded === undefined) return false;
    if (recorded !== ATTACHED) return !(Math.abs(modified - Number(recorded)) < SAME_TIME);
    const sign = await statusOf(this.signOfLife);
    return modified > (sign === undefined ? Date.now() - 1000 * os.uptime() : sign.mtimeMs + SIGN_LASTS);
  }
  private async beginSigns(): Promise<void> {
    if (!this.isWatched || this.timer !== undefined) return;
    const showLife = (): Promise<void> => fs.promises.writeFile(this.signOfLife, '\n', { mode: 0o600 });
    const tick = (): void => void this.inTurn(() => showLife().finally(() => this.timer?.refresh()));
    this.timer = setTimeout(tick, SIGN_EVERY).unref();
    await showLife();
    await this.store(ATTACHED);
  }
  private async store(text: string): Promise<void> {
    await fs.promises.mkdir(path.dirname(this.record), { recursive: true, mode: 0o700 });
    await fs.promises.writeFile(this.record, text, { mode: 0o600, flush: true });
  }
  private inTurn(work: () => Promise<unknown>): Promise<unknown> {
    this.work = this.work.then(work).catch(() => undefined);
    return Promise.race([this.work, pause(PATIENCE, undefined, { ref: false })]);
  }
}

/** The command's end of the backup line (control/channel/backup-line.ts): the daemon keeps a moment while this lives. */
import fs from 'node:fs';
import path from 'node:path';
import {
  type BackupAnswer,
  backupLinePath,
  type BackupRequest,
  type ImageFacts,
} from '../../control/channel/backup-line';
import { trustedSocketExists } from '../../control/channel/run-directory';
import { errorText } from '../../control/program/system-error';
import { connectForMessages, receiveNow, sendMessage } from '../../system/message-socket';
import { watchDescriptor } from '../../system/watch-descriptor';
import { SetupError } from '../setup-error';
import { isOnOwnDevice } from './mounts';
import { type Subject } from './subject';

/** Milliseconds for the daemon's reason to arrive after an error. */
const REASON_FOLLOWS = 200;

/** It has no name, so nothing is left of it. */
function openScratch(folder: string): number {
  try {
    // The daemon would wait for itself.
    if (isOnOwnDevice(folder)) throw new Error('it is on a device of udrbd');
    const own = fs.mkdtempSync(path.join(folder, 'udrbd-scratch-'));
    try {
      return fs.openSync(path.join(own, 'old'), 'wx+', 0o600);
    } finally {
      fs.rmSync(own, { recursive: true });
    }
  } catch (error) {
    throw new SetupError(
      `${folder} cannot hold the scratch file: ${errorText(error)}. Choose a folder with --scratch`,
    );
  }
}

function connect(directory: string): number {
  const file = backupLinePath(directory);
  try {
    if (!trustedSocketExists(directory, file))
      throw new Error('it is of an earlier release, or its socket was deleted');
    return connectForMessages(file);
  } catch (error) {
    throw new SetupError(`the running daemon takes no backups: ${errorText(error)}. Run 'drbdd --reload'`);
  }
}

export class Moment {
  readonly images: ImageFacts[] = [];
  private readonly fd: number;
  private onAnswer: (type: 'begun' | 'whole') => void = () => undefined;
  /** Rejects when the daemon has given the backup up. */
  private readonly failed: Promise<never>;

  constructor(
    private readonly subject: Subject,
    scratchFolder: string,
  ) {
    this.fd = connect(subject.directory);
    this.failed = new Promise((_, reject) => {
      const watch = watchDescriptor(this.fd, () => {
        const last = this.receive();
        if (last === undefined) return;
        watch.close();
        if (last.type === 'failed') reject(new SetupError(last.reason));
      });
    });
    this.failed.catch(() => undefined);
    for (const { volume } of subject.devices) {
      const scratch = openScratch(scratchFolder);
      this.send({ type: 'volume', volume }, scratch);
      // It stays open here: freeing a large file takes time, which is not to be the daemon's.
    }
  }

  /** The last answer, if it has come. */
  private receive(): BackupAnswer | undefined {
    for (let message = receiveNow(this.fd); message !== 'none'; message = receiveNow(this.fd)) {
      if (message === undefined) return { type: 'failed', reason: 'the daemon was reloaded, or has died' };
      const answer = JSON.parse(message.text) as BackupAnswer;
      if (answer.type === 'image') this.images.push(answer);
      else if (answer.type !== 'failed') this.onAnswer(answer.type);
      if (answer.type === 'failed' || answer.type === 'whole') return answer;
    }
    return undefined;
  }
  /** A failure shows in what is received. */
  private send(request: BackupRequest, fd?: number): void {
    sendMessage(this.fd, { text: JSON.stringify(request), fd }, 'wait');
  }
  private ask(request: BackupRequest, expected: 'begun' | 'whole'): Promise<void> {
    const answered = new Promise<void>(
      (resolve) => (this.onAnswer = (type) => type === expected && resolve()),
    );
    this.send(request);
    return Promise.race([this.failed, answered]);
  }

  begin(inconsistent: boolean): Promise<void> {
    return this.ask({ type: 'begin', resource: this.subject.resource.name, inconsistent }, 'begun');
  }
  /** The daemon need not keep what lies before `offset`. */
  pass(volume: number, offset: number): void {
    this.send({ type: 'passed', volume, offset });
  }
  /** Resolves only if `reading` does, and all that it has read is of the moment. The daemon's reason explains most. */
  async confirm(reading: Promise<unknown>): Promise<void> {
    try {
      await Promise.race([this.failed, reading]);
    } catch (error) {
      await Promise.race([this.failed, new Promise((resolve) => setTimeout(resolve, REASON_FOLLOWS))]);
      throw error;
    }
    await this.ask({ type: 'finish' }, 'whole');
  }
}

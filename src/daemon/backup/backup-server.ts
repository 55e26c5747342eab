/** The daemon's end of the backup line (control/channel/backup-line.ts). Nothing of it outlives the worker. */
import fs from 'node:fs';
import path from 'node:path';
import {
  type BackupAnswer,
  backupLinePath,
  decodeBackupRequest,
  isBackupSocket,
} from '../../control/channel/backup-line';
import { errorMessage } from '../../control/program/system-error';
import { type ListeningSocket, listenPrivately } from '../../system/listening-socket';
import { type Message, openForMessages, receiveNow, sendMessage } from '../../system/message-socket';
import { type DescriptorWatch, watchDescriptor } from '../../system/watch-descriptor';
import { Backup, type BackupContext } from './backup';
import { ScratchFile } from './scratch-file';

class Line {
  private readonly watch: DescriptorWatch;
  private readonly scratch = new Map<number, ScratchFile>();
  private backup: Backup | undefined;
  private isClosed = false;

  constructor(
    private readonly context: BackupContext,
    private readonly fd: number,
    private readonly onClosed: () => void,
  ) {
    this.watch = watchDescriptor(fd, () => context.queue.input(() => this.receive()));
  }

  fail(reason: string): void {
    if (this.backup === undefined) this.tell({ type: 'failed', reason });
    else this.backup.fail(reason);
  }
  private receive(): void {
    while (!this.isClosed) {
      const message = receiveNow(this.fd);
      if (message === 'none') return;
      if (message === undefined) return this.fail('its command has ended');
      if (!this.take(message))
        return this.fail('the daemon does not understand the command: reload it (drbdd --reload)');
    }
  }
  private take({ text, fd }: Message): boolean {
    const { backup, scratch } = this;
    const request = decodeBackupRequest(text);
    if (fd !== undefined) {
      const isWanted = request?.type === 'volume' && backup === undefined && !scratch.has(request.volume);
      if (isWanted) scratch.set(request.volume, new ScratchFile(fd));
      else fs.close(fd, () => undefined);
      return isWanted;
    }
    if (request?.type === 'begin' && backup === undefined && scratch.size > 0) {
      this.backup = new Backup(this.context, { ...request, scratch }, (answer) => this.tell(answer));
      this.backup.begin();
    } else if (request?.type === 'passed' && backup !== undefined)
      backup.pass(request.volume, request.offset);
    else if (request?.type === 'finish' && backup !== undefined) backup.finish();
    else return false;
    return true;
  }
  private tell(answer: BackupAnswer): void {
    if (this.isClosed) return;
    sendMessage(this.fd, { text: JSON.stringify(answer) }, 'now');
    if (answer.type !== 'whole' && answer.type !== 'failed') return;
    this.isClosed = true;
    this.watch.close();
    fs.closeSync(this.fd);
    for (const file of this.scratch.values()) file.close();
    this.onClosed();
  }
}

export class BackupServer {
  private readonly lines = new Set<Line>();
  private readonly listener: ListeningSocket | undefined;

  /** The daemon holds the lock of the run directory. */
  constructor(context: BackupContext) {
    const { directory, log } = context;
    const accept = ({ fd }: { readonly fd: number }): void => {
      const line: Line = new Line(context, fd, () => this.lines.delete(line));
      this.lines.add(line);
    };
    try {
      for (const name of fs.readdirSync(directory).filter(isBackupSocket))
        fs.unlinkSync(path.join(directory, name));
      this.listener = listenPrivately(backupLinePath(directory), accept, () => openForMessages('now'));
    } catch (error) {
      log.write('error', `drbd: no backups can be taken: ${errorMessage(error)}`);
    }
  }

  close(): void {
    this.listener?.close();
    for (const line of [...this.lines]) line.fail('the daemon is stopping');
  }
}

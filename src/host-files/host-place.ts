/**
 * What a daemon is found by: the lock of its run directory, and in there control socket, pid file and the stand-in for
 * /proc/drbd. Cleaners of old files, log-outs and people remove such things; the daemon makes them again.
 */
import fs from 'node:fs';
import net from 'node:net';
import { ListeningSocket, listenPrivately } from '../system/listening-socket';
import { errorMessage } from '../program/system-error';
import { ControlError } from '../program/control-error';
import { noteEnd, takeHostLock, type HostLock } from './host-lock';
import { procFilePath, writeProcFile } from './proc-file';
import { controlSocketPath, ensureRunDirectory, pidFilePath } from './run-directory';
import { writeWhole } from './write-whole';

/** Milliseconds between two looks. What is missing at two of them is made again: who removes it may still be at it. */
const LOOK = 3000;

const inodeOf = (file: string): number | undefined => fs.lstatSync(file, { throwIfNoEntry: false })?.ino;

/** The descriptors that a daemon keeps across a reload, so that it is never missed. */
export interface KeptPlace {
  readonly lock: number;
  readonly listener: number;
}

export class HostPlace {
  private server: ListeningSocket | undefined;
  private readonly connections = new Set<net.Socket>();
  private folderInode: number | undefined;
  private socketInode: number | undefined;
  private isMissing = false;
  private timer: NodeJS.Timeout | undefined;
  private closing: Promise<void> | undefined;

  private constructor(
    private readonly directory: string,
    private readonly release: string,
    private readonly onConnection: (socket: net.Socket, fd: number) => void,
    private lock: HostLock,
    private readonly onPlaced: ((place: KeptPlace) => void) | undefined,
  ) {}

  /** Undefined if another daemon serves the directory. Throws ControlError if that cannot be used. */
  static async take(
    directory: string,
    release: string,
    onConnection: (socket: net.Socket, fd: number) => void,
    kept?: KeptPlace,
    onPlaced?: (place: KeptPlace) => void,
  ): Promise<HostPlace | undefined> {
    ensureRunDirectory(directory);
    const socket = controlSocketPath(directory);
    const lock = await takeHostLock(directory, kept?.lock);
    if (lock === undefined) return undefined;
    const place = new HostPlace(directory, release, onConnection, lock, onPlaced);
    try {
      place.appear(kept?.listener);
    } catch (error) {
      await lock.release();
      throw new ControlError('run-directory', `Cannot listen on ${socket}: ${errorMessage(error)}`);
    }
    place.lookLater();
    return place;
  }

  /** Only who has the lock does so: it removes what a killed daemon has left. */
  private appear(listener?: number): void {
    const { directory, release } = this;
    const socket = controlSocketPath(directory);
    if (listener === undefined) {
      fs.rmSync(socket, { force: true });
      this.server = listenPrivately(socket, ({ fd }) => this.accept(fd));
      fs.chmodSync(socket, 0o600);
    } else this.server = new ListeningSocket(listener, ({ fd }) => this.accept(fd), socket);
    this.folderInode = inodeOf(directory);
    this.socketInode = inodeOf(socket);
    writeProcFile(directory, release);
    writeWhole(pidFilePath(directory), `${process.pid}\n`);
    this.onPlaced?.(this.describe());
  }

  describe(): KeptPlace {
    return { lock: this.lock.fd, listener: this.server?.fd ?? -1 };
  }
  /** While it does not, clients wait for their greeting. */
  accepts(accepting: boolean): void {
    if (accepting) this.server?.resume();
    else this.server?.pause();
  }
  private accept(fd: number): void {
    this.onConnection(this.socketOf(fd), fd);
  }
  /** `close` waits for its end. */
  socketOf(fd: number): net.Socket {
    const socket = new net.Socket({ fd, readable: true, writable: true });
    this.connections.add(socket);
    socket.on('close', () => this.connections.delete(socket));
    return socket;
  }

  private lookLater(): void {
    this.timer = setTimeout(() => {
      void this.look().then((goOn) => {
        if (goOn && this.timer !== undefined) this.lookLater();
      });
    }, LOOK).unref();
  }
  /** False if there is nothing more to look after: somebody else has the place. */
  private async look(): Promise<boolean> {
    const { directory } = this;
    const wasMissing = this.isMissing;
    this.isMissing =
      this.socketInode === undefined || inodeOf(controlSocketPath(directory)) !== this.socketInode;
    if (!wasMissing || !this.isMissing) return true;
    try {
      if (inodeOf(directory) !== this.folderInode) {
        ensureRunDirectory(directory);
        const lock = await takeHostLock(directory);
        if (lock === undefined) return false;
        await this.lock.release();
        this.lock = lock;
      }
      if (this.closing !== undefined) return false;
      // Closing removes what has its name.
      this.server?.close();
      this.appear();
    } catch {
      // Next time: the folder above may not be there yet.
      this.socketInode = undefined;
    }
    return true;
  }

  /** Nobody finds the daemon here any more. Resolves when the last connection has ended. */
  close(): Promise<void> {
    return (this.closing ??= this.leave());
  }
  private async leave(): Promise<void> {
    clearTimeout(this.timer);
    this.timer = undefined;
    const { directory } = this;
    this.server?.close();
    const closed = Promise.all(
      [...this.connections].map((socket) => new Promise((resolve) => socket.once('close', resolve))),
    );
    if (inodeOf(directory) === this.folderInode) {
      for (const file of [controlSocketPath(directory), procFilePath(directory)])
        fs.rmSync(file, { force: true });
    }
    await closed;
    if (inodeOf(directory) === this.folderInode) {
      noteEnd(directory);
      // Last, because scripts wait for it to vanish and then remove the directory or start the next daemon.
      fs.rmSync(pidFilePath(directory), { force: true });
    }
    await this.lock.release();
  }
}

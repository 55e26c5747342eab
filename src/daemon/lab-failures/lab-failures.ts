/**
 * Failures by command, for the daemon of a lab's host. They reach every disk that this daemon attaches, whoever made it,
 * and peers in 127.0.0.0/8. A daemon in whose run directory a lab has made no folder for them has none of this.
 */
import fs from 'node:fs';
import net from 'node:net';
import { type Disks, type Network } from '../../engine/ports';
import { type InputQueue } from '../network/input-queue';
import { failureDirectory, failureSocket, readFailures } from './failure-files';
import { LabDisks } from './lab-disks';
import { LabNetwork } from './lab-network';

export class LabFailures {
  private disks: LabDisks | undefined;
  private network: LabNetwork | undefined;

  private constructor(
    private readonly runDirectory: string,
    private readonly queue: InputQueue,
  ) {}

  /** Undefined on every host that is not one of a lab. */
  static of(runDirectory: string, queue: InputQueue): LabFailures | undefined {
    return fs.existsSync(failureDirectory(runDirectory)) ? new LabFailures(runDirectory, queue) : undefined;
  }
  wrapDisks(disks: Disks): Disks {
    this.disks = new LabDisks(disks, this.queue);
    this.look();
    return this.disks;
  }
  wrapNetwork(network: Network): Network {
    this.network = new LabNetwork(network, this.queue);
    this.look();
    return this.network;
  }
  private look(): void {
    const failures = readFailures(this.runDirectory);
    this.disks?.change(failures);
    this.network?.change(failures);
  }

  /** From now on the lab is heard. Each connection brings one word, and is closed when that is done. */
  listen(workerFolder: string): void {
    const file = failureSocket(workerFolder);
    fs.rmSync(file, { force: true });
    const server = net.createServer((socket) => {
      socket.on('error', () => undefined);
      socket.once('data', (word) =>
        this.queue.input(() => {
          if (word.toString('latin1') === POWER_OFF) return this.losePower();
          this.look();
          socket.end('done');
        }),
      );
    });
    server.listen(file).unref();
    process.once('exit', () => fs.rmSync(file, { force: true }));
  }
  private losePower(): void {
    if (this.disks === undefined) die();
    this.disks.losePower(die);
  }
}

function die(): never {
  process.kill(process.pid, 'SIGKILL');
  // The signal comes before the next instruction in all likelihood, and before any further input for certain.
  for (;;);
}

export const POWER_OFF = 'power-off';

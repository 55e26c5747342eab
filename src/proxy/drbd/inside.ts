/**
 * The inside address of a connection: makes DRBD's two sockets (wire-protocol.md 4.2).
 *
 * DRBD derives who resolves conflicts, and who is the TLS server, from which socket it accepted. That has to be opposite
 * on the two nodes. So one proxy opens the control stream and the other the data stream; a DRBD that has accepted one
 * stream opens the missing one at once.
 */
import fs from 'node:fs';
import { errorMessage } from '../../program/system-error';
import { type ListeningSocket } from '../../system/listening-socket';
import { MAGIC_80 } from '../../wire/header';
import { type StreamName } from '../link/frames';
import { type ConnectionLog } from '../log';
import { type Address, addressText, isSameHost } from '../sockets/address';
import { SocketChannel } from '../sockets/channel';
import { dial, listenOn, reasonOf } from '../sockets/tcp';

/** Milliseconds: between two attempts; for which DRBD has to keep a socket; for a first packet. */
const [RETRY, KEPT, PATIENCE] = [300, 100, 10_000];
const MOST_STRANGERS = 16;

function initialPacket(command: number): Buffer {
  const packet = Buffer.alloc(8);
  packet.writeUInt32BE(MAGIC_80);
  packet.writeUInt16BE(command, 4);
  return packet;
}
const INITIAL = { control: initialPacket(0xfff1), data: initialPacket(0xfff2) };

export interface InsideOwner {
  readonly log: ConnectionLog;
  /** DRBD has opened a stream, and sent `early` after its first packet. False if it is of no use now. */
  onStreamOpened(name: StreamName, channel: SocketChannel, early: Buffer): boolean;
}

export class Inside {
  private listener: ListeningSocket | undefined;
  /** Accepted, and without a first packet yet. */
  private readonly strangers = new Map<SocketChannel, NodeJS.Timeout>();
  private probe: { timer?: NodeJS.Timeout; channel?: SocketChannel } | undefined;
  /** Why DRBD could not be reached. */
  problem: string | undefined;

  constructor(
    private readonly own: Address,
    private readonly drbd: Address,
    private readonly owner: InsideOwner,
  ) {
    this.listen();
  }
  private listen(): void {
    this.listener ??= listenOn(this.own, 'inside', (fd) => this.accept(new SocketChannel(fd)));
  }
  /** A DRBD whose connection is refused waits for ours; one whose connections are closed sleeps for ping-timeout. */
  setRefusing(isRefusing: boolean): void {
    if (isRefusing) {
      this.listener?.close();
      this.listener = undefined;
      return;
    }
    try {
      this.listen();
    } catch (error) {
      this.owner.log.complain(errorMessage(error));
    }
  }

  close(): void {
    this.stopProbing();
    this.setRefusing(true);
    for (const channel of this.strangers.keys()) this.drop(channel, undefined);
  }

  /** Opens a stream to DRBD. The caller sets its receiver at once. */
  async open(name: StreamName, isWanted: () => boolean): Promise<SocketChannel | undefined> {
    const fd = await dial(this.own, this.drbd).catch((error: unknown) => this.noteProblem(reasonOf(error)));
    if (fd === undefined) return undefined;
    if (!isWanted()) return void fs.closeSync(fd);
    this.setRefusing(this.probe !== undefined);
    const channel = new SocketChannel(fd);
    channel.write([INITIAL[name]]);
    this.owner.log.write('debug', `opened a ${name} stream to DRBD`);
    return channel;
  }
  private noteProblem(reason: string): undefined {
    this.problem = `DRBD does not answer at ${addressText(this.drbd)}: ${reason}. Is the resource up, and not StandAlone?`;
  }

  /**
   * Calls `onListening` as soon as DRBD waits for its peer. With one stream DRBD goes on waiting quietly; with both, it
   * would fail a handshake every few seconds while the far node is down.
   */
  awaitDrbd(name: StreamName, onListening: () => void): void {
    this.stopProbing();
    const probe: NonNullable<typeof this.probe> = {};
    const after = (time: number, next: () => void): void => {
      clearTimeout(probe.timer);
      if (this.probe === probe) probe.timer = setTimeout(next, time);
    };
    const attempt = async (): Promise<void> => {
      const channel = await this.open(name, () => this.probe === probe);
      if (channel === undefined) return after(RETRY, () => void attempt());
      probe.channel = channel;
      const onClosed = (reason: string): void => {
        this.noteProblem(reason);
        after(RETRY, () => void attempt());
      };
      channel.receiver = { onBytes: () => undefined, onClosed };
      after(KEPT, () => {
        this.problem = undefined;
        channel.receiver = undefined;
        onListening();
      });
    };
    this.probe = probe;
    void attempt();
  }
  stopProbing(): void {
    clearTimeout(this.probe?.timer);
    this.probe?.channel?.close();
    this.probe = undefined;
  }

  private accept(channel: SocketChannel): void {
    const [oldest] = this.strangers.keys();
    if (oldest !== undefined && this.strangers.size >= MOST_STRANGERS)
      this.drop(oldest, 'too many sockets wait');
    const timer = setTimeout(() => this.drop(channel, 'no first packet came'), PATIENCE);
    this.strangers.set(channel, timer);
    if (!isSameHost(channel.remoteHost, this.drbd.host))
      return this.drop(channel, `DRBD's address is ${this.drbd.host}`);
    let first = Buffer.alloc(0);
    channel.receiver = {
      onClosed: () => this.drop(channel, undefined),
      onBytes: (bytes) => {
        first = Buffer.concat([first, bytes]);
        if (first.length >= INITIAL.data.length) this.identify(channel, first);
      },
    };
  }
  private identify(channel: SocketChannel, first: Buffer): void {
    const { length } = INITIAL.data;
    const name = (['control', 'data'] as const).find((one) => INITIAL[one].equals(first.subarray(0, length)));
    if (name === undefined)
      return this.drop(
        channel,
        "it does not begin as DRBD's transport tcp does (without load-balance-paths)",
      );
    this.forget(channel);
    const isTaken = this.owner.onStreamOpened(name, channel, first.subarray(length));
    this.owner.log.write(
      'debug',
      `DRBD opened a ${name} stream${isTaken ? '' : ', which is not needed now'}`,
    );
    if (!isTaken) channel.close();
  }
  private forget(channel: SocketChannel): void {
    clearTimeout(this.strangers.get(channel));
    this.strangers.delete(channel);
  }
  private drop(channel: SocketChannel, reason: string | undefined): void {
    this.forget(channel);
    channel.close();
    if (reason !== undefined)
      this.owner.log.complain(`inside: closed a connection from ${channel.remoteHost}: ${reason}`);
  }
}

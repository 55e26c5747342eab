/** The outside address of a connection: finds the far proxy, and turns everybody else away. */
import { randomInt } from 'node:crypto';
import fs from 'node:fs';
import net from 'node:net';
import { errorMessage } from '../../program/system-error';
import { setBuffers } from '../../daemon/network/socket-buffers';
import { type ListeningSocket } from '../../system/listening-socket';
import { type ConnectionLog } from '../log';
import { type Settings } from '../../options/proxy/settings';
import { type Address, addressText, isSameHost } from '../sockets/address';
import { SocketChannel } from '../sockets/channel';
import { dial, listenOn, reasonOf } from '../sockets/tcp';
import { encrypt } from './encryption';
import { Greeting, IDENTITIES } from './greeting';
import { type LabLinks } from './lab-links';
import { type Greeted } from './link';
import { type LinkKey } from './link-key';

/** Milliseconds between two attempts, and for a greeting. */
const [RETRY, PATIENCE] = [1000, 10_000];
/** Accepted sockets that have not greeted yet. A further one ends the oldest. */
const MOST_STRANGERS = 16;

/** What all connections of a proxy share. */
export interface Surroundings {
  /** With the certificates; undefined: no TLS. */
  readonly tlsDirectory: string | undefined;
  /** `UDRBD_ENCRYPT=no`. */
  readonly trustsNetwork: boolean;
  readonly lab: LabLinks | undefined;
}

export interface OutsideOwner {
  readonly settings: Settings;
  readonly log: ConnectionLog;
  readonly linkKey: LinkKey;
  /** Of the far proxy, while there is a link. */
  readonly linkedTo: number | undefined;
  onGreeted(greeted: Greeted): void;
}

/** A socket that may become the link. */
interface Candidate {
  readonly isAccepted: boolean;
  host: string;
  close(): void;
  readonly timer: NodeJS.Timeout;
}

export class Outside {
  private readonly identity = randomInt(IDENTITIES);
  private readonly listener: ListeningSocket;
  private readonly candidates = new Set<Candidate>();
  private readonly ticker: NodeJS.Timeout;
  private isDialling = false;
  private isClosed = false;
  /** Why the last attempt to reach the far proxy failed. */
  problem: string | undefined;

  constructor(
    private readonly own: Address,
    private readonly far: Address,
    private readonly surroundings: Surroundings,
    private readonly owner: OutsideOwner,
  ) {
    this.listener = listenOn(own, 'outside', (fd) => this.consider(fd, true));
    this.ticker = setInterval(() => void this.dial(), RETRY);
    setImmediate(() => void this.dial());
  }

  close(): void {
    this.isClosed = true;
    clearInterval(this.ticker);
    this.listener.close();
    for (const candidate of this.candidates) this.drop(candidate, undefined);
  }

  private get needsLink(): boolean {
    return !this.isClosed && this.owner.linkedTo === undefined;
  }
  private async dial(): Promise<void> {
    if (!this.needsLink || this.isDialling || [...this.candidates].some((one) => !one.isAccepted)) return;
    this.isDialling = true;
    const fd = await dial(this.own, this.far).catch((error: unknown) => {
      if (this.needsLink)
        this.complain(`cannot reach the proxy at ${addressText(this.far)}: ${reasonOf(error)}`);
    });
    this.isDialling = false;
    if (fd === undefined) return;
    if (this.isClosed) fs.closeSync(fd);
    else this.consider(fd, false);
  }

  private consider(fd: number, isAccepted: boolean): void {
    const { settings, log } = this.owner;
    const sizes = { sndbufSize: settings.option('sndbuf-size'), rcvbufSize: settings.option('rcvbuf-size') };
    for (const warning of setBuffers(fd, { ...sizes, tcpCork: false }))
      log.complain(warning.replace('drbdd', 'drbd-proxy'));
    const strangers = [...this.candidates].filter((one) => one.isAccepted);
    if (strangers.length >= MOST_STRANGERS && strangers[0]) this.drop(strangers[0], 'too many sockets wait');
    const timer = setTimeout(() => this.drop(candidate, 'no greeting came'), PATIENCE);
    const candidate: Candidate = { isAccepted, host: '', close: () => undefined, timer };
    this.candidates.add(candidate);
    const { tlsDirectory } = this.surroundings;
    if (tlsDirectory === undefined) this.takePlain(candidate, new SocketChannel(fd));
    else this.takeEncrypted(candidate, new net.Socket({ fd, readable: true, writable: true }), tlsDirectory);
  }
  private takePlain(candidate: Candidate, channel: SocketChannel): void {
    candidate.host = channel.remoteHost;
    candidate.close = () => channel.close();
    if (isSameHost(candidate.host, this.far.host)) this.greet(candidate, channel);
    else this.drop(candidate, `the far proxy's address is ${this.far.host}`);
  }
  /** The certificate counts, not the address, which may have been translated. */
  private takeEncrypted(candidate: Candidate, socket: net.Socket, directory: string): void {
    candidate.host = socket.remoteAddress ?? 'a closed socket';
    candidate.close = () => socket.destroy();
    encrypt(socket, directory, this.far.host, candidate.isAccepted).then(
      (secure) => this.candidates.has(candidate) && this.greet(candidate, new SocketChannel(secure)),
      (error: unknown) => this.drop(candidate, errorMessage(error)),
    );
  }

  private greet(candidate: Candidate, socket: SocketChannel): void {
    const channel = this.surroundings.lab?.over(socket, this.far.host) ?? socket;
    candidate.close = () => channel.close();
    new Greeting(
      channel,
      {
        identity: this.identity,
        linkKey: this.owner.linkKey,
        trustsNetwork: this.surroundings.trustsNetwork,
        onEncrypting: (keyed) => (candidate.close = () => keyed.close()),
        isLinkedTo: (identity) => identity === this.owner.linkedTo,
        onFailed: (reason) => this.drop(candidate, reason),
        onGreeted: (greeted) => {
          this.forget(candidate);
          this.problem = undefined;
          this.owner.onGreeted(greeted);
        },
      },
      this.surroundings.tlsDirectory === undefined ? undefined : 'authenticated',
    );
  }
  private forget(candidate: Candidate): boolean {
    clearTimeout(candidate.timer);
    return this.candidates.delete(candidate);
  }
  private drop(candidate: Candidate, reason: string | undefined): void {
    if (!this.forget(candidate)) return;
    candidate.close();
    if (reason === undefined) return;
    if (candidate.isAccepted)
      this.owner.log.complain(`outside: closed a connection from ${candidate.host}: ${reason}`);
    else this.complain(`no link to ${addressText(this.far)}: ${reason}`);
  }
  private complain(problem: string): void {
    // A peer may be down for days.
    if (problem !== this.problem) this.owner.log.complain(problem);
    this.problem = problem;
  }
}

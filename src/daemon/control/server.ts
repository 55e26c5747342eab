/**
 * The daemon's end of the control socket. Requests are handed to a callback, dumps and event streams are made from
 * snapshots; a reader that does not keep up loses events, is told so and may ask for a fresh dump (it never
 * blocks the engine and never grows the queue beyond its bound).
 */
import type net from 'node:net';
import { type ControlEvent } from '../../contract/events';
import { CONTRACT_VERSION } from '../../contract/messages';
import { type MetricsServer } from './metrics-server';
import { type MetricsPlace, readMetricsPlace } from '../../metrics/metrics-place';
import { type ControlReply } from '../../contract/requests';
import { HostPlace, type KeptPlace } from '../../host-files/host-place';
import { journalOf } from '../../host-files/journal';
import { roomAfter, usedUp } from '../process/descriptor-limit';
import { Client, type ControlServerCallbacks, type KeptClient } from './served-client';
import { NEWS } from '../../contract/between-workers';
import { type OtherWorker } from './other-workers';

export type { ControlServerCallbacks };

export interface ControlServerOptions {
  readonly directory: string;
  /** Where a further worker has its socket and lock, in place of the run directory. */
  readonly folder?: string;
  readonly nodeName: string;
  readonly release: string;
  /** Bytes a reader of events may have outstanding before it loses some. Default 4 MiB. */
  readonly eventBacklog?: number;
  /** No client is served until `release`. */
  readonly held?: boolean;
  /** What the daemon before a reload has left. */
  readonly kept?: KeptControl | undefined;
  /** Told of the descriptors of lock and socket, and again when they had to be made anew. */
  readonly onPlaced?: (place: KeptPlace) => void;
  /** Default 512. */
  readonly maxClients?: number;
}

export interface KeptControl extends KeptPlace {
  readonly clients: readonly KeptClient[];
}

/** Milliseconds after which a client that asks for nothing may be sent away for one that wants to. */
const IDLE = 1000;

export class ControlServer {
  private readonly clients = new Set<Client>();
  private followed = false;
  private metrics: MetricsServer | undefined;

  private constructor(
    private readonly place: HostPlace,
    private readonly options: ControlServerOptions,
  ) {}

  /**
   * Takes the host's lock and listens. Undefined if another daemon serves this run directory; throws ControlError
   * if the directory cannot be used.
   */
  static async listen(
    options: ControlServerOptions,
    callbacks: ControlServerCallbacks,
  ): Promise<ControlServer | undefined> {
    const { directory, folder = directory } = options;
    const metricsPlace = folder === directory ? readMetricsPlace(process.env) : undefined;
    // No client is accepted in this event-loop iteration.
    const onConnection = (socket: net.Socket, fd: number): void => control?.accept(socket, fd, callbacks);
    const place = await HostPlace.take(folder, options.release, onConnection, options.kept, options.onPlaced);
    const control = place && new ControlServer(place, options);
    if (options.held === true) control?.stopAccepting();
    for (const kept of options.kept?.clients ?? []) control?.adopt(kept, callbacks);
    if (metricsPlace !== undefined) await control?.serveMetrics(metricsPlace, callbacks);
    return control;
  }

  private async serveMetrics(place: MetricsPlace, callbacks: ControlServerCallbacks): Promise<void> {
    const { MetricsServer } = await import('./metrics-server');
    this.metrics = new MetricsServer({ ...this.options, ...callbacks }, place);
  }

  /** Sends an event to every reader. `from`: it is not this worker's own. */
  publish(event: ControlEvent, from?: OtherWorker): void {
    let text: string | undefined;
    for (const client of this.clients)
      if (client.follows) client.publish((text ??= JSON.stringify(event)), from);
  }
  /** Events of another worker were lost: every reader is to ask for a fresh dump. */
  reportLoss(): void {
    for (const client of this.clients) client.reportLoss();
  }
  tellFirstWorker(news: readonly object[]): void {
    for (const client of this.clients)
      if (client.isFirstWorker) client.send({ type: 'worker', id: NEWS, answer: news });
  }

  /** Stops listening, tells the clients and removes socket and pid file. */
  async close(reason = 'the daemon ends'): Promise<void> {
    this.metrics?.close();
    const closed = this.place.close();
    for (const client of this.clients) client.end(reason);
    await closed;
  }

  /** New clients wait until `release`. */
  stopAccepting(): void {
    this.place.accepts(false);
  }
  get isAtRest(): boolean {
    return [...this.clients].every(({ isAtRest }) => isAtRest);
  }
  /** Messages wait and events are dropped until `release`. */
  hold(): void {
    for (const client of this.clients) client.hold();
  }
  release(): void {
    this.place.accepts(true);
    for (const client of this.clients) client.release();
  }
  describe(): KeptControl {
    return {
      ...this.place.describe(),
      clients: [...this.clients].flatMap((client) => client.describe() ?? []),
    };
  }
  answerReload(reply: ControlReply): void {
    for (const client of this.clients) client.answerReload(reply);
  }

  private adopt(kept: KeptClient, callbacks: ControlServerCallbacks): void {
    const socket = this.place.socketOf(kept.fd);
    const client = this.clientOf(socket, kept.fd, callbacks);
    client.adopt(kept);
    this.add(client, socket, callbacks);
    this.review(callbacks);
  }
  private accept(socket: net.Socket, fd: number, callbacks: ControlServerCallbacks): void {
    const { maxClients = 512, nodeName, release } = this.options;
    const client = this.clientOf(socket, fd, callbacks);
    const { limit, reserved } = roomAfter(fd, 'command');
    if ((reserved || this.clients.size >= maxClients) && !this.makeRoom())
      return client.turnAway(reserved ? `too many clients: ${usedUp(limit)}` : 'too many clients');
    this.add(client, socket, callbacks);
    client.send({ type: 'hello', version: CONTRACT_VERSION, pid: process.pid, nodeName, release });
  }
  private clientOf(socket: net.Socket, fd: number, callbacks: ControlServerCallbacks): Client {
    const { eventBacklog = 4 * 1024 * 1024, directory } = this.options;
    return new Client(socket, fd, callbacks, eventBacklog, journalOf(directory), () =>
      this.review(callbacks),
    );
  }
  private add(client: Client, socket: net.Socket, callbacks: ControlServerCallbacks): void {
    this.clients.add(client);
    socket.on('close', () => {
      this.clients.delete(client);
      this.review(callbacks);
      callbacks.onLeft?.();
    });
  }

  /** Sends away who has been idle for longest; false if all are at work. */
  private makeRoom(): boolean {
    let idlest: Client | undefined;
    for (const client of this.clients) if (client.idle > (idlest?.idle ?? IDLE)) idlest = client;
    if (idlest === undefined) return false;
    idlest.turnAway('the daemon has too many clients, and closed this idle connection');
    this.clients.delete(idlest);
    return true;
  }

  private review(callbacks: ControlServerCallbacks): void {
    const followed = [...this.clients].some(({ follows }) => follows);
    if (followed === this.followed) return;
    this.followed = followed;
    callbacks.onFollowed?.(followed);
  }
}

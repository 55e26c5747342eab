/** A path is in the network namespace from which it was made, unless its address is the daemon's own (docs/security.md). */
import os from 'node:os';
import { ErrorCode, isSuccess } from '../../control/contract/codes';
import { plainHost } from '../../control/contract/host-address';
import { type ChangePath, type ControlReply, type ControlRequest } from '../../control/contract/requests';
import { errorMessage } from '../../control/program/system-error';
import { refuse } from '../../engine/admin/answer';
import { type Host } from '../../engine/host';
import { type Connection } from '../../engine/objects';
import { type Endpoint } from '../../engine/ports';
import { logLine } from '../../engine/state/object-log';
import { type NamedNamespace, namedNamespaces, namespaceOfClient, stillExists } from './named-namespace';
import { SocketMaker } from './socket-maker';

/** Milliseconds between two looks whether the namespaces that are used still exist. */
const LOOK = 500;

type Respond = (reply: ControlReply) => void;
const keyOf = ({ host, port }: Endpoint): string => `${plainHost(host)} ${port}`;
const isOurs = (host: string): boolean =>
  /^(127\.|0\.0\.0\.0$|::1?$)/.test(host) ||
  Object.values(os.networkInterfaces()).some((all) => all?.some(({ address }) => address === host));

export class PathNamespaces {
  /** By local endpoint. */
  private readonly makers = new Map<string, SocketMaker>();
  private timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly host: () => Host,
    private readonly ask: (request: ControlRequest, respond: Respond) => void,
  ) {}

  /** Undefined: it is in the daemon's namespace. */
  readonly makerOf = (local: Endpoint): SocketMaker | undefined => this.makers.get(keyOf(local));

  /** `client`: descriptor of the connection by which it was asked for. */
  newPath(request: ChangePath, client: number, respond: Respond): void {
    const named = namedNamespaces();
    if (named.length === 0) return this.add(request, undefined, respond);
    const find = async (): Promise<NamedNamespace | undefined> =>
      isOurs(plainHost(request.local.host)) ? undefined : namespaceOfClient(client, named);
    find().then(
      (namespace) => this.add(request, namespace, respond),
      (error: unknown) => respond(refuse(ErrorCode.InvalidRequest, errorMessage(error))),
    );
  }
  private add(request: ChangePath, namespace: NamedNamespace | undefined, respond: Respond): void {
    const isThere = (maker: SocketMaker | undefined): boolean => maker?.namespace.inode === namespace?.inode;
    if (!this.tiedTo(request).map(this.makerOf).every(isThere))
      return respond(
        refuse(ErrorCode.InvalidRequest, 'connection already assigned to a different network namespace'),
      );
    this.ask(request, (reply) => {
      if (isSuccess(reply.code)) {
        const maker = namespace && ([...this.makers.values()].find(isThere) ?? new SocketMaker(namespace));
        this.assign(keyOf(request.local), maker);
      }
      respond(reply);
    });
  }
  /** Local endpoints of the same connection, and of paths that would share the listener. */
  private tiedTo({ resource, peerNodeId, local }: ChangePath): readonly Endpoint[] {
    return (this.host().resources.get(resource)?.connections ?? []).flatMap((connection) =>
      connection.paths
        .map((path) => path.local)
        .filter((other) => connection.peerNodeId === peerNodeId || keyOf(other) === keyOf(local)),
    );
  }
  private assign(key: string, maker: SocketMaker | undefined): void {
    const former = this.makers.get(key);
    if (maker === undefined) this.makers.delete(key);
    else this.makers.set(key, maker);
    if (former !== undefined && ![...this.makers.values()].includes(former)) former.stop();
    if (this.makers.size > 0) this.timer ??= setInterval(() => this.look(), LOOK).unref();
    else {
      clearInterval(this.timer);
      this.timer = undefined;
    }
  }

  /** Our sockets would keep a deleted namespace and its interfaces for ever. */
  private look(): void {
    const gone = new Set(
      [...new Set(this.makers.values())].filter(({ namespace }) => !stillExists(namespace)),
    );
    const unused = new Set(this.makers.keys());
    for (const maker of gone) maker.stop();
    for (const { connections } of this.host().resources.values())
      for (const connection of connections) {
        const locals = connection.paths.map(({ local }) => local);
        for (const local of locals) unused.delete(keyOf(local));
        if (locals.map(this.makerOf).some((maker) => maker && gone.has(maker))) this.leave(connection);
      }
    for (const key of unused) this.assign(key, undefined);
  }
  private leave(connection: Connection): void {
    const on = { resource: connection.resource.name, peerNodeId: connection.peerNodeId };
    const paths = [...connection.paths];
    logLine(connection, 'info', 'Its network namespace was deleted, disconnecting');
    this.ask({ command: 'disconnect', ...on, force: true }, () => {
      for (const { local, remote } of paths.filter((path) => connection.paths.includes(path)))
        this.ask({ command: 'del-path', ...on, local, remote }, () => undefined);
    });
  }
}

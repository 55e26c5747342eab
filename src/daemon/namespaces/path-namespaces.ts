/** A path is in the network namespace from which it was made, unless its address is the daemon's own (docs/internals/differences.md). */
import os from 'node:os';
import { ErrorCode, isSuccess } from '../../contract/codes';
import { plainHost } from '../../contract/host-address';
import { type ChangePath, type ControlReply, type ControlRequest } from '../../contract/requests';
import { refuse } from '../../engine/admin/answer';
import { type Host } from '../../engine/host';
import { type Connection, type Resource } from '../../engine/model/objects';
import { type Endpoint } from '../../engine/ports';
import { logLine } from '../../engine/model/object-log';
import { type NamedNamespace, namedNamespaces, namespaceAmong, stillExists } from './named-namespace';
import { type Caller } from '../control/served-client';

/** Milliseconds between two looks whether the namespaces that are used still exist. */
const LOOK = 500;

type Respond = (reply: ControlReply) => void;
const keyOf = ({ host, port }: Endpoint): string => `${plainHost(host)} ${port}`;
const isOurs = (host: string): boolean =>
  /^(127\.|0\.0\.0\.0$|::1?$)/.test(host) ||
  Object.values(os.networkInterfaces()).some((all) => all?.some(({ address }) => address === host));

/** The namespaces that a new path may be in, besides the daemon's own. */
export function foreignNamespaces({ local }: ChangePath): readonly NamedNamespace[] {
  const named = namedNamespaces();
  return named.length > 0 && !isOurs(plainHost(local.host)) ? named : [];
}

export type KeptNamespace = readonly [localEndpoint: string, namespace: NamedNamespace];

export class PathNamespaces {
  /** By local endpoint. */
  private readonly namespaces = new Map<string, NamedNamespace>();
  private timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly host: () => Host,
    private readonly ask: (request: ControlRequest, respond: Respond) => void,
  ) {}

  /** Undefined: it is in the daemon's namespace. */
  readonly namespaceOf = (local: Endpoint): NamedNamespace | undefined => this.namespaces.get(keyOf(local));

  /** For the next daemon. */
  describe({ connections }: Resource): KeptNamespace[] {
    const keys = connections.flatMap(({ paths }) => paths.map(({ local }) => keyOf(local)));
    return [...this.namespaces].filter(([key]) => keys.includes(key));
  }
  /** When the paths are there, and before they connect. */
  inherit(kept: readonly KeptNamespace[]): void {
    for (const [key, namespace] of kept) this.assign(key, namespace);
  }

  newPath(request: ChangePath, caller: Caller, respond: Respond): void {
    const named = foreignNamespaces(request);
    const inode = named.length > 0 ? caller.namespace() : 0;
    if (inode === undefined) return respond(refuse(ErrorCode.InvalidRequest, 'the caller has left'));
    const namespace = namespaceAmong(named, inode);
    if (this.tiedTo(request).some((local) => this.namespaceOf(local)?.inode !== namespace?.inode))
      return respond(
        refuse(ErrorCode.InvalidRequest, 'connection already assigned to a different network namespace'),
      );
    this.ask(request, (reply) => {
      if (isSuccess(reply.code)) this.assign(keyOf(request.local), namespace);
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
  private assign(key: string, namespace: NamedNamespace | undefined): void {
    if (namespace === undefined) this.namespaces.delete(key);
    else this.namespaces.set(key, namespace);
    if (this.namespaces.size > 0) this.timer ??= setInterval(() => this.look(), LOOK).unref();
    else {
      clearInterval(this.timer);
      this.timer = undefined;
    }
  }

  /** Our sockets would keep a deleted namespace and its interfaces for ever. */
  private look(): void {
    const gone = new Set([...this.namespaces.values()].filter((namespace) => !stillExists(namespace)));
    const unused = new Set(this.namespaces.keys());
    for (const { connections } of this.host().resources.values())
      for (const connection of connections) {
        const locals = connection.paths.map(({ local }) => local);
        for (const local of locals) unused.delete(keyOf(local));
        if (locals.map(this.namespaceOf).some((namespace) => namespace && gone.has(namespace)))
          this.leave(connection);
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

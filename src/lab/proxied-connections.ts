/**
 * The connections of `udrbd lab up --proxy`. DRBD and its proxy share the host's address, so the lab's failures, which go
 * by address, act only between the proxies.
 */
import { type LabHost } from './lab-host';

const FIRST_PORT = 10_000;
const NODE_IDS = 32;
/** Their ports stay below those that Linux gives to outgoing connections. */
export const MOST_PROXIED_RESOURCES = 200;

/** Each resource and peer takes three ports: DRBD's own, inside and outside. */
function end(resource: number, { name, address }: LabHost, peerId: number): string {
  const port = FIRST_PORT + 3 * (resource * NODE_IDS + peerId);
  return `        host ${name} address ${address}:${port} via proxy on ${name} {
            inside  ${address}:${port + 1};
            outside ${address}:${port + 2};
        }
`;
}

/** Statements for a resource that connect everybody to everybody. */
export function proxiedConnections(resource: number, hosts: readonly LabHost[]): string {
  const nodes = hosts.map((host, index) => ({ host, id: host.nodeId ?? index }));
  const connections = nodes.flatMap((one, index) =>
    nodes
      .slice(index + 1)
      .map(
        (other) =>
          `    connection {\n${end(resource, one.host, other.id)}${end(resource, other.host, one.id)}    }\n`,
      ),
  );
  return `    proxy { memlimit 100M; plugin { zstd; } }\n${connections.join('')}`;
}

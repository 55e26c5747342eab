/** What DRBD 8.4 cannot do. */
import { type Connection, type Resource } from '../model/objects';
import { type ResourceOptions } from '../options';

export interface Limit {
  readonly text: string;
  readonly remedy: string;
}

export const limitText = ({ text, remedy }: Limit): string => `${text}: ${remedy}`;

export const SECOND_PEER: Limit = {
  text: 'DRBD 8.4 supports no third node, so this resource can have only one connection',
  remedy: 'do without the other connections, or replace DRBD 8.4 on the peer first',
};

const QUORUM: Limit = {
  text: 'DRBD 8.4 has no quorum, and would write on where this node counts on it to stop',
  remedy: "set 'quorum off', or replace DRBD 8.4 on the peer first",
};

export const quorumLimit = ({ quorum }: ResourceOptions): Limit | undefined =>
  quorum === 'off' ? undefined : QUORUM;

export const volumeLimit = ({ capabilities, agreedProtocol }: Connection, vnr: number): Limit | undefined =>
  capabilities.hasVolumes || vnr === 0
    ? undefined
    : { text: `Protocol ${agreedProtocol} supports no volume but 0`, remedy: 'upgrade the peer' };

/** Checks the limits once the protocol version has been agreed. */
export function limitOnConnect(connection: Connection): Limit | undefined {
  const { resource, capabilities, dryRun } = connection;
  if (resource.connections.length > 1) return SECOND_PEER;
  if (dryRun && !capabilities.connectsTentatively)
    return { text: '--dry-run is not supported by peer', remedy: 'upgrade the peer' };
  return volumeLimit(connection, resource.devices.at(-1)?.vnr ?? 0) ?? quorumLimit(resource.options);
}

/** The connection to a DRBD 8.4 peer, if its streams are up and the version is agreed. */
export const peerWith84 = ({ connections }: Resource): Connection | undefined =>
  connections.find(({ capabilities, link }) => capabilities.speaks84 && link.up && link.phase !== 'features');

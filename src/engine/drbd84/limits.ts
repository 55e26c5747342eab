/** What DRBD 8.4 cannot do. */
import { StateCode } from '../../contract/codes';
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { isVerify } from '../facts/derived';
import { type Connection, type PeerDevice, type Resource } from '../model/objects';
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

/**
 * Resyncs and verifies that must not begin with a DRBD 8.4 peer. That peer assumes that a sync source, and both disks of a verify, are
 * UpToDate, and makes them so without checking the data.
 */
interface Refusal {
  readonly code: StateCode;
  readonly text: string;
}

const NO_SOURCE: Refusal = {
  code: StateCode.NoUpToDateDisk,
  text: 'With DRBD 8.4 as the peer, the source of a resync and both disks of a verify must be UpToDate\n',
};

const unsupported = (text: string): Refusal => ({ code: StateCode.NotSupported, text: `${text}\n` });

/** `repl`: the state that we are to enter. */
export function whyUnsafe({ device, now, connection }: PeerDevice, repl: number): Refusal | undefined {
  const isOwnGood = device.now.disk === DiskState.UpToDate;
  const isPeersGood = now.pdsk === DiskState.UpToDate;
  const { StartingSyncS, StartingSyncT, WFBitMapS, WFBitMapT } = ReplicationState;
  const verifies = isVerify(repl);
  if (verifies && !connection.capabilities.verifies) return unsupported('Online verify needs protocol 88');
  const noTarget = 'Primary cannot be the target of a resync by bitmap: demote it first';
  if (repl === WFBitMapS && connection.now.peerRole === Role.Primary)
    return unsupported(`A DRBD 8.4 ${noTarget}`);
  if (repl === WFBitMapT && device.resource.isPrimary && device.now.disk !== DiskState.Inconsistent)
    return unsupported(`With DRBD 8.4 as the peer, a ${noTarget}`);
  const needsOwn = verifies || repl === StartingSyncS || repl === WFBitMapS;
  const needsPeers = verifies || repl === StartingSyncT || repl === WFBitMapT;
  return (needsOwn && !isOwnGood) || (needsPeers && !isPeersGood) ? NO_SOURCE : undefined;
}

/** A resource as a drawing: this host, its peers, and the links between them. */
import { type ConnectionSnapshot, type ResourceSnapshot } from '../../contract/snapshot';
import {
  ConnectionState,
  connectionStateName,
  diskStateName,
  ReplicationState,
  replicationStateName,
  roleName,
} from '../../contract/states';
import { peerName } from '../../diagnosis/finding';
import { progressOf } from '../../diagnosis/resync-speed';

const BOX = 4;

function box(texts: readonly string[]): readonly string[] {
  const width = Math.max(...texts.map((text) => text.length));
  const border = `+${'-'.repeat(width + 2)}+`;
  return [border, ...texts.map((text) => `| ${text.padEnd(width)} |`), border];
}

const disksText = (disks: readonly number[]): string =>
  [...new Set(disks)].map((disk) => diskStateName(disk)).join(', ') || 'no volumes';

function linkText({ info, peerDevices }: ConnectionSnapshot): string {
  if (info.connection !== ConnectionState.Connected) return connectionStateName(info.connection);
  const busy = peerDevices.find(({ info: { replication } }) => replication > ReplicationState.Established);
  if (busy === undefined) return 'Connected';
  const progress = progressOf(busy.statistics);
  const percent = progress === undefined ? '' : ` ${progress.percent.toFixed(1)} %`;
  return `${replicationStateName(busy.info.replication)}${percent}`;
}

/** Data flow to the right from a source, to the left to a target. */
function link(connection: ConnectionSnapshot, width: number): string {
  const text = ` ${linkText(connection)} `;
  const isConnected = connection.info.connection === ConnectionState.Connected;
  const flows = connection.peerDevices.map(({ info }) => info.replication);
  const stroke = isConnected ? '=' : '- ';
  const line = (length: number): string => stroke.repeat(length).slice(0, Math.max(0, length));
  const before = Math.floor((width - text.length) / 2);
  const left = flows.includes(ReplicationState.SyncTarget) ? `<${line(before - 1)}` : line(before);
  const after = width - before - text.length;
  const right = flows.includes(ReplicationState.SyncSource) ? `${line(after - 1)}>` : line(after);
  return left + text + right;
}

export function drawing(host: string, resource: ResourceSnapshot): readonly string[] {
  const own = box([
    host,
    `${roleName(resource.info.role)}, ${disksText(resource.devices.map(({ info }) => info.disk))}`,
  ]);
  const { connections } = resource;
  if (connections.length === 0) return own;
  const width = Math.max(...connections.map((connection) => linkText(connection).length)) + 8;
  const indentation = (own[0] ?? '').length;
  const trunk = `${' '.repeat(indentation - 3)}`;
  return connections.flatMap((connection, index) => {
    const peer = box([
      peerName(connection),
      `${roleName(connection.info.role)}, ${disksText(connection.peerDevices.map(({ info }) => info.disk))}`,
    ]);
    const isLast = index + 1 === connections.length;
    return Array.from({ length: BOX }, (_, row) => {
      const isLink = row === 1;
      const goesOn = row < 1 || !isLast ? '|  ' : '   ';
      const left = index === 0 ? (own[row] ?? '') : trunk + (isLink ? '+--' : goesOn);
      return left + (isLink ? link(connection, width) : ' '.repeat(width)) + (peer[row] ?? '');
    });
  });
}

/** Log lines with the prefix of their object (engine.md 15.1). */
import { type LoggedEvent } from '../../contract/logged-events';
import { type LogLevel } from '../ports';
import { Connection, Device, PeerDevice, type Resource } from './objects';

/** What a helper can be called for. */
export type HelperObject = Connection | Device | PeerDevice;
export type LoggedObject = Resource | HelperObject;

const resourceName = (resource: Resource): string =>
  resource.unregistered ? `/unregistered/${resource.name}` : resource.name;
const deviceName = (device: Device): string =>
  `${resourceName(device.resource)}/${device.vnr} drbd${device.minor}`;

/** `drbd RES[/VNR drbdMINOR][ PEER]: `, with the blank at its end. */
export function logPrefix(object: LoggedObject): string {
  if (object instanceof PeerDevice) return `drbd ${deviceName(object.device)} ${object.connection.name}: `;
  if (object instanceof Device) return `drbd ${deviceName(object)}: `;
  if (object instanceof Connection) return `drbd ${resourceName(object.resource)} ${object.name}: `;
  return `drbd ${resourceName(object)}: `;
}

export const resourceOf = (object: LoggedObject): Resource =>
  'resource' in object ? object.resource : object;

/** The connection and the volume that an object stands for. */
export function partsOf(object: HelperObject): Partial<Pick<PeerDevice, 'connection' | 'device'>> {
  if (object instanceof PeerDevice) return object;
  return object instanceof Connection ? { connection: object } : { device: object };
}

export function logLine(object: LoggedObject, level: LogLevel, text: string, event?: LoggedEvent): void {
  resourceOf(object).host.ports.log.write(level, logPrefix(object) + text, event);
}

export const hex = (value: bigint): string => value.toString(16).toUpperCase();
/** A UUID as log lines print it: 16 upper-case hexadecimal digits. */
export const hex16 = (value: bigint): string => hex(BigInt.asUintN(64, value)).padStart(16, '0');

/** The volumes that `RESOURCE` or `RESOURCE/VOLUME` names, as this node's daemon has them. */
import { ControlClient } from '../channel/client';
import { runDirectoryPath } from '../host-files/run-directory';
import { type DeviceSnapshot, type ResourceSnapshot } from '../contract/snapshot';
import { SetupError } from './setup-error';

export interface Subject {
  readonly directory: string;
  readonly host: string;
  readonly control: ControlClient;
  readonly resource: ResourceSnapshot;
  readonly devices: readonly DeviceSnapshot[];
}

export async function subjectOf(given: string): Promise<Subject> {
  const [, name = given, volume] = /^(.+)\/(\d+)$/.exec(given) ?? [];
  const directory = runDirectoryPath(process.env);
  const { client: control, daemon } = await ControlClient.open(directory);
  const [resource] = await control.dump(name);
  if (resource === undefined)
    throw new SetupError(`${name} is not up on ${daemon.nodeName}: see 'drbdadm status'`);
  const devices = resource.devices.filter(
    (device) => volume === undefined || device.volume === Number(volume),
  );
  if (devices.length === 0)
    throw new SetupError(`${name} has no volume${volume === undefined ? 's' : ` ${volume}`}`);
  return { directory, host: daemon.nodeName, control, resource, devices };
}

/** In the folder that is the backup of several volumes. */
export const imageName = (volume: number): string => `${volume}.img`;

/** A whole image is a multiple of this long. One that is being written never is, so `restore` knows it for what it is. */
export const SECTOR = 512;

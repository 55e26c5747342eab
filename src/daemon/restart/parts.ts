/** The parts of a daemon that a restart works with. */
import { type ControlServer } from '../../control/channel/server';
import { type ControlReply, type ControlRequest } from '../../control/contract/requests';
import { type Host } from '../../engine/host';
import { type BlockDevices } from '../block-device/block-devices';
import { type DeviceExports } from '../exports/device-exports';
import { type DaemonLog } from '../logs/daemon-log';
import { type InputQueue } from '../network/input-queue';

export interface Parts {
  readonly directory: string;
  readonly host: Host;
  readonly queue: InputQueue;
  readonly log: DaemonLog;
  readonly exports: DeviceExports;
  readonly blockDevices: BlockDevices | undefined;
  readonly control: ControlServer;
  /** Undefined: no answer in time. */
  ask(request: ControlRequest): Promise<ControlReply | undefined>;
  /** Why the resource cannot be set up again from its snapshot; undefined if it can. */
  cannotRestore(resource: string): string | undefined;
}

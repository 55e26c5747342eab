/** What a worker is started with. */
import { type KeptControl } from './control/server';
import { type BlockDeviceSettings } from './block-device/block-device-settings';
import { type DaemonLog } from './logs/daemon-log';
import { type NetworkSettings } from './nbd/network-settings';
import { type SupervisorLink } from './restart/supervisor-link';
import { type RestartSettings } from './restart/restarts';

export interface DaemonSettings {
  readonly directory: string;
  /** Its number. */
  readonly worker: number;
  /** How it was started. */
  readonly command: readonly string[];
  readonly nodeName: string;
  readonly release: string;
  /** Usermode helper program, or `disabled`. */
  readonly helper: string;
  readonly log: DaemonLog;
  /** Where to serve all devices over NBD, besides the unix sockets. */
  readonly nbdAddress?: NetworkSettings | undefined;
  /** Undefined: no block devices. */
  readonly blockDevices?: BlockDeviceSettings | undefined;
  /** What this machine lacks for block devices, if they would be on otherwise. */
  readonly lack?: string | undefined;
  /** How many devices may sync at a time; 0 or undefined: all. */
  readonly resyncLimit?: number;
  /** Directory of the files that ask for faults (fault-injection.ts); undefined: none. */
  readonly faultDirectory?: string | undefined;
  /** Directory of what tests of DRBD look into (debug-files.ts); undefined: none. */
  readonly debugDirectory?: string | undefined;
  readonly votesDirectory: string;
  /** `UDRBD_ENCRYPT=no`. */
  readonly trustsNetwork: boolean;
  readonly supervisor: SupervisorLink;
  /** Lock and socket of the worker before this one. */
  readonly control: KeptControl | undefined;
  readonly restart: RestartSettings;
  /** An input of the engine threw: its state cannot be trusted any more. */
  readonly onFault: (error: unknown) => void;
}

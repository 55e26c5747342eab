/** The parts of a daemon that a restart works with. */
import { setTimeout as pause } from 'node:timers/promises';
import { type ControlServer } from '../control/server';
import { type Host } from '../../engine/host';
import { type BlockDevices } from '../block-device/block-devices';
import { type DeviceExports } from '../exports/device-exports';
import { type DaemonLog } from '../logs/daemon-log';
import { type PathNamespaces } from '../namespaces/path-namespaces';
import { type InputQueue } from '../network/input-queue';
import { type HostVotes } from '../votes/host-votes';
import { type KeptDisks } from './kept-disks';
import { type SupervisorLink } from './supervisor-link';

export interface Parts {
  readonly directory: string;
  readonly worker: number;
  readonly host: Host;
  readonly queue: InputQueue;
  readonly log: DaemonLog;
  readonly exports: DeviceExports;
  readonly blockDevices: BlockDevices | undefined;
  readonly control: ControlServer;
  readonly supervisor: SupervisorLink;
  readonly votes: HostVotes;
  readonly disks: KeptDisks;
  readonly namespaces: PathNamespaces;
  /** The resource whose device the disk at this path is; undefined for any other disk. */
  readonly resourceBelow: (path: string) => string | undefined;
}

/** Runs an operation of the engine to its end. */
export const inEngine = <Result = void>(
  { queue }: Parts,
  operation: (done: (result: Result) => void) => void,
): Promise<Result> => new Promise((resolve) => queue.input(() => operation(resolve), 'a restart'));

export const atMost = (milliseconds: number, work: Promise<unknown>): Promise<unknown> =>
  Promise.race([work, pause(milliseconds, undefined, { ref: false })]);

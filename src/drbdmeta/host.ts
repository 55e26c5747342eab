/*
 * What drbdmeta asks about the host it runs on: is a minor configured in the daemon, where do locks and last-known
 * sizes live. The only file of this room that knows about the daemon.
 */
import { type ControlClient } from '../channel/client';
import { type Handover } from './handover';
import { mayBeServed } from '../host-files/host-lock';
import { stateFolderOf } from '../host-files/last-known-disk';
import { lockPlaces, type LockPlaces } from '../host-files/minor-lock';
import { controlSocketExists, runDirectoryPath } from '../host-files/run-directory';
import { votesFolderOf } from '../host-files/votes/vote-files';

/** A disk that the daemon has attached. */
export interface DiskInDaemon {
  readonly resource: string;
  readonly minor: number;
  /** Paths. */
  readonly data: string;
  readonly meta: string;
  /** Negative: the meta-data have their disk for themselves, or share it with the data. */
  readonly metaIndex: number;
}

export interface Host extends LockPlaces {
  /** Folder of the last-known-size files (drbd-minor-N.lkbd). */
  readonly stateFolder: string;
  /** Folder of the daemon's stored votes. */
  readonly votesFolder?: string;
  /** The disk state of a configured minor as `drbdsetup dstate` prints it; undefined if it is not configured. */
  diskState(minor: number): Promise<string | undefined>;
  /** All that this host's daemon has attached. */
  disks?(): Promise<readonly DiskInDaemon[]>;
  /** Where calls that follow each other leave what they know to the next one. */
  readonly handover?: Handover;
}

/** The part of a control connection that is used here. */
type Connection = Pick<ControlClient, 'diskState' | 'dump' | 'close'>;
/** Gives a connection to the daemon, undefined if none runs. */
type Connect = () => Promise<Connection | undefined>;

/**
 * The host of the real program: the machine's places for root, else below the run directory. `connect` is for callers
 * who have a connection already.
 */
export function realHost(env: NodeJS.ProcessEnv, connect: Connect = () => ownConnection(env)): Host {
  const directory = runDirectoryPath(env);

  return {
    ...lockPlaces(directory),
    stateFolder: stateFolderOf(directory),
    votesFolder: votesFolderOf(env),
    diskState: (minor) => diskStateInDaemon(minor, connect),
    disks: () => disksInDaemon(connect),
  };
}

/** A daemon that does not answer is an error. Without one nothing heavy is loaded. */
async function ownConnection(env: NodeJS.ProcessEnv): Promise<Connection | undefined> {
  const directory = runDirectoryPath(env);
  if (!controlSocketExists(directory) && !mayBeServed(directory)) return undefined;
  const { connectToDaemon } = await import('../channel/client');
  const { ControlError } = await import('../program/control-error');
  try {
    return await connectToDaemon({ env, start: false });
  } catch (error) {
    // A user may work on files of their own: those that root's daemon uses are locked.
    if (error instanceof ControlError && ['no-daemon', 'needs-root'].includes(error.kind)) return undefined;
    throw error;
  }
}

/** Without a daemon nothing is configured. */
async function diskStateInDaemon(minor: number, connect: Connect): Promise<string | undefined> {
  const client = await connect();
  if (client === undefined) return undefined;
  try {
    const state = await client.diskState(minor);
    if (state === undefined) return undefined;
    const { diskStateName } = await import('../contract/states');
    return diskStateName(state);
  } finally {
    client.close();
  }
}

async function disksInDaemon(connect: Connect): Promise<readonly DiskInDaemon[]> {
  const client = await connect();
  if (client === undefined) return [];
  try {
    return (await client.dump()).flatMap(({ name, devices }) =>
      devices.flatMap(({ minor, disk }) =>
        disk === undefined
          ? []
          : [
              {
                resource: name,
                minor,
                data: disk.backingDevice,
                meta: disk.metaDevice,
                metaIndex: disk.metaIndex,
              },
            ],
      ),
    );
  } finally {
    client.close();
  }
}

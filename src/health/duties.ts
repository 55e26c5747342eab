/** What a resource is meant to do on a host besides replicating, and whether it does. Plain JSON, without secrets. */
import { type HostState } from '../diagnosis/host-state';

/** From the `# udrbd:` comments of the resource file. All is empty for a file that `udrbd init` did not write. */
export interface Wanted {
  readonly manager?: string | undefined;
  readonly mount?: string | undefined;
  readonly mountOptions: string;
  readonly services: readonly string[];
  /** The floating address, without the length of its prefix. */
  readonly address?: string | undefined;
  /** The folder of the nightly backups. */
  readonly backup?: string | undefined;
  readonly scrub: boolean;
  /** Not where to: the address of a webhook is a secret. */
  readonly notify: boolean;
  /** When the file was last written, in milliseconds since 1970. */
  readonly since: number;
}

/** As `systemctl is-active` and `systemctl is-enabled` print them. */
export interface UnitState {
  readonly active: string;
  readonly enabled: string;
}

export interface MountedVolume {
  readonly point: string;
  /** Bytes; absent while I/O is suspended. */
  readonly total?: number;
  readonly used?: number;
  readonly free?: number;
  readonly isReadOnly: boolean;
}

/** A problem that was notified. `turn` grows with each message about it, and is odd while it is open. */
export interface Notice {
  readonly key: string;
  readonly turn: number;
  readonly title: string;
  readonly host?: string | undefined;
}

/** What `udrbd notify` on a host remembers of a resource. */
export interface NotifyRecord {
  /** The last run, by that host's clock. */
  readonly at: number;
  readonly notices: readonly Notice[];
  /** Keys of problems that had begun or ended at the last run, and are notified if the next run agrees. */
  readonly pending: readonly string[];
  /** Why the last message could not be sent. */
  readonly failure?: string | undefined;
}

export interface Duties {
  readonly wanted: Wanted;
  /** By name; absent where systemd does not run the daemon. */
  readonly units?: Readonly<Record<string, UnitState>> | undefined;
  readonly mounts: readonly MountedVolume[];
  readonly hasAddress: boolean;
  /** The oldest among its volumes' last good backups on this host; 0: it was tried, and has never succeeded. */
  readonly backupAt?: number | undefined;
  /** Since when nightly backups are expected. */
  readonly backupsSince?: number | undefined;
  /** By `udrbd drain`. */
  readonly isDrained: boolean;
  readonly notified?: NotifyRecord | undefined;
}

export interface NodeState extends HostState {
  /** Absent in reports and answers of earlier releases, and where the resource is not configured. */
  readonly duties?: Duties | undefined;
}

/** For a thin disk to shrink when files are deleted. ext4 has `discard` in its superblock. */
export const mountOptions = (filesystem = 'ext4', isThin = false): string =>
  isThin && filesystem !== 'ext4' ? '_netdev,discard' : '_netdev';

/** What `init` decides and `join` carries out: one resource with one volume, and who mounts it. */
import net from 'node:net';
import path from 'node:path';

export interface ClusterNode {
  readonly name: string;
  readonly id: number;
  readonly address: string;
  readonly port: number;
  /** Undefined for a diskless node, such as a tiebreaker. */
  readonly disk: string | undefined;
  readonly minor: number;
  /** Only if a hand edit has made it other than 0. */
  readonly volume?: number;
}

export { MAX_PEERS_OF_INIT as MAX_PEERS } from '../config/file-of-init';

export const MANAGERS = ['pacemaker', 'reactor'] as const;
export type Manager = (typeof MANAGERS)[number];

export const FILESYSTEMS = ['ext4', 'xfs', 'btrfs'] as const;
export type Filesystem = (typeof FILESYSTEMS)[number];

export const TIMEOUTS = ['short', 'long'] as const;
export type Timeouts = (typeof TIMEOUTS)[number];

/** What drbd.conf has no words for. It is kept in comments of the resource file (join-notes.ts). */
export interface JoinNotes {
  /** Counts the changes made with `init --from`. */
  readonly revision: number;
  /** Of disk files that `join` makes, in bytes. */
  readonly size: number | undefined;
  /** They are sparse; else their space is reserved. */
  readonly thin?: boolean | undefined;
  /** Of the activity log in new meta-data; undefined: DRBD's usual size. */
  readonly logBytes?: number | undefined;
  readonly mount: string | undefined;
  /** The one that `join` makes; undefined: ext4. */
  readonly filesystem?: Filesystem | undefined;
  /** The floating address, perhaps with `/PREFIX`. */
  readonly address?: string | undefined;
  readonly services: readonly string[];
  readonly manager: Manager | undefined;
  /** Whether the timer of `udrbd scrub` is on; undefined: it is left as it is. */
  readonly scrub?: boolean | undefined;
  /** The folder of the nightly backups; false: their timer is off; undefined: it is left as it is. */
  readonly backup?: string | false | undefined;
  /** The device UUID that its first secret has given the disks, in hex; undefined until the secret is replaced. */
  readonly identity?: string | undefined;
  /** A mail address, a webhook or a command. It may be a secret. */
  readonly notify?: string | undefined;
  readonly removed: readonly Pick<ClusterNode, 'id' | 'name'>[];
}

export interface TlsFiles {
  readonly authority: string;
  readonly certificate: string;
  readonly key: string;
}

export interface Cluster extends JoinNotes {
  readonly name: string;
  readonly nodes: readonly ClusterNode[];
  readonly secret: string | undefined;
  /** Where each node has them. */
  readonly tls: TlsFiles | undefined;
  /** Undefined for DRBD's defaults, and for values of the user's. */
  readonly timeouts?: Timeouts | undefined;
}

export const diskfulNodes = ({ nodes }: Cluster): readonly ClusterNode[] =>
  nodes.filter(({ disk }) => disk !== undefined);

export const endpoint = ({ address, port }: ClusterNode): string =>
  net.isIPv6(address) ? `[${address}]:${port}` : `${address}:${port}`;

/** `a`, `a and b`, `a, b and c`. */
export const listed = (names: readonly string[]): string =>
  names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;

/** The file that `init` writes next to a resource file: `r0.crm` for `r0.res`. */
export const besides = (file: string, suffix: string): string => file.replace(/(\.res)?$/, () => suffix);

/** Where resource files are installed on a node whose main configuration file is `configFile`. */
export const resourceFolder = (configFile: string): string => path.join(path.dirname(configFile), 'drbd.d');

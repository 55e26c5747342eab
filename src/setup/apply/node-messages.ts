/** What `apply` and `remove` ask of `udrbd node` on each machine, as JSON on its standard input, and the answer. */
import { type QuorumSetting } from '../../contract/quorum';
import { type Hold } from '../../diagnosis/cib';
import { type Change } from '../../command/confirm-plan';
import { type TakenNumbers } from '../init/free-numbers';

/** Changes when a release cannot work with the messages of another. */
export const FORMAT = 2;

export const OTHER_VERSION =
  "it has a version of udrbd that cannot work with this one. Upgrade udrbd on all nodes first, one by one ('apt install ./udrbd_*.deb').";

export type NodeStep =
  | 'look'
  | 'hold-lock'
  | 'renew-lock'
  | 'switch-tls'
  | 'connect'
  | 'install-key'
  | 'reload-key'
  | 'report'
  | 'survey'
  | 'survey-removal'
  | 'trust'
  | 'leave'
  | 'set-up'
  | 'await-peers'
  | 'begin-use'
  | 'grow-disk'
  | 'resize'
  | 'grow-file-system'
  | 'release'
  | 'unmanage'
  | 'remove';

export interface Request {
  readonly step: NodeStep;
  /** Whom ssh was meant to reach. */
  readonly node: string;
  /** The resource file. */
  readonly text?: string;
  /** Who holds the lock for this change. */
  readonly holder?: string;
  /** The files next to it that this node needs, by suffix. */
  readonly companions?: Readonly<Record<string, string>>;
  readonly dataOn?: string | undefined;
  readonly leader?: string | undefined;
  /** For 'await-peers', 'switch-tls', 'connect' and 'begin-use'. */
  readonly peers?: readonly string[] | undefined;
  /** For 'grow-disk': the size that the device is to get. */
  readonly bytes?: number | undefined;
  readonly deleteData?: boolean;
  /** `remove --here`: the other nodes go on. */
  readonly isAlone?: boolean;
  /** For 'set-up': the plan has said that it destroys data there. */
  readonly mayDestroy?: boolean;
  /** As in join/joining.ts. */
  readonly corosync?: string | undefined;
  readonly taken?: readonly TakenNumbers[];
  readonly hasCluster?: boolean;
  readonly hasSource?: boolean;
}

export interface NodeRequest extends Request {
  readonly format: number;
  /** Tells the node's output from whatever its login shell prints. */
  readonly id?: string;
}

export interface Look {
  /** The names of all that are configured there. */
  readonly resources: readonly string[];
  /** By the other resources. */
  readonly taken?: TakenNumbers;
  /** Its file of the resource with this name. */
  readonly installed?: string | undefined;
  /** A better name for its disk, if that is new to the resource (stable-names.ts). */
  readonly stableDisk?: string | undefined;
  /** In PEM: the authorities that it trusts, and its own certificate. */
  readonly authority?: string | undefined;
  readonly certificate?: string | undefined;
  /** Its corosync.conf with the addresses that it is to have, if that cluster was made for this resource. */
  readonly corosync?: string | undefined;
}

/** What a node is, and what would be done to it. */
export interface Survey {
  /** The resource is configured there. */
  readonly isInstalled: boolean;
  readonly isUp: boolean;
  readonly isPrimary: boolean;
  readonly changes: readonly Change[];
  readonly warnings: readonly string[];
  readonly isUpToDate?: boolean;
  /** Its disk has a current UUID of this resource, attached or not. */
  readonly hasData?: boolean;
  /** Its disk is missing or blank, although the node remembers having had one. */
  readonly hasLostDisk?: boolean;
  /** Bytes: the sectors of a disk that is to get the data, and the largest that the data on a disk can be used with. */
  readonly sectors?: { readonly ofNewDisk?: number; readonly largestUsable?: number };
  /** Its disk is about to be declared the source of the first sync. */
  readonly becomesSource?: boolean;
  /** `--data-on` names it. */
  readonly isToKeep?: boolean;
  readonly isMoved?: boolean;
  /** Connected peers whose node-id has another name in the file. */
  readonly renamed?: readonly { readonly from: string; readonly to: string }[];
  readonly changesMount?: boolean;
  readonly connected?: readonly { readonly name: string; readonly isPrimary: boolean }[] | undefined;
  /** Its disk is attached, and another one is to take its place. */
  readonly changesDisk?: boolean;
  /** Of the running device. */
  readonly deviceBytes?: number;
  /** The `quorum-minimum-redundancy` that is in effect. */
  readonly redundancy?: QuorumSetting | undefined;
  /** How large a device its disk holds once it is set up, and once its file has the new size. */
  readonly room?: { readonly now: number; readonly grown: number } | undefined;
  readonly fileSystem?: MountedFileSystem | undefined;
  /** The size of the file system on its disk, if the resource has a mount point. */
  readonly fileSystemBytes?: number | undefined;
  /** Some node within its reach is Primary. */
  readonly seesPrimary?: boolean;
  readonly needsFileSystem?: boolean;
  /** What a new file system would get from its mount point. */
  readonly bytesToCopy?: number;
  /** Peers whose connections have to be made anew, with TLS or without. */
  readonly otherTls?: readonly string[];
  readonly changesSecret?: boolean;
  /** Corosync's, with the secret. */
  readonly changesKey?: boolean;
  readonly standAlone?: readonly string[];
  readonly hold?: Hold | undefined;
  /** What it would change in Pacemaker's configuration for all, as the leader. */
  readonly ofManager?:
    | {
        readonly texts: readonly string[];
        readonly warnings: readonly string[];
        readonly hold?: Hold | undefined;
      }
    | undefined;
  readonly membership?: 'none' | 'ours' | 'other' | undefined;
}

export interface MountedFileSystem {
  readonly kind: string;
  readonly folder: string;
  readonly bytes: number;
  /** Why it cannot grow while it is mounted. */
  readonly obstacle: string | undefined;
}

/** The last line of the output. The first one is the id of the request. */
export interface NodeAnswer {
  readonly format: number;
  readonly id?: string;
  readonly error?: string;
  readonly look?: Look;
  readonly survey?: Survey;
}

export interface Outcome extends Omit<NodeAnswer, 'format'> {
  /** ssh failed: the machine is off, or does not let us in. */
  readonly isSilent?: boolean;
}

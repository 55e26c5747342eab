/** What `apply` and `remove` ask of `udrbd node` on each machine, as JSON on its standard input, and the answer. */

/** Changes when a release cannot work with the messages of another. */
export const FORMAT = 1;

export type NodeStep =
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

export interface NodeRequest {
  readonly format: number;
  readonly step: NodeStep;
  /** Whom ssh was meant to reach. */
  readonly node: string;
  /** The resource file. */
  readonly text: string;
  /** The files next to it that this node needs, by suffix. */
  readonly companions?: Readonly<Record<string, string>>;
  readonly dataOn?: string | undefined;
  readonly leader?: string | undefined;
  /** For 'await-peers' and 'begin-use'. */
  readonly peers?: readonly string[] | undefined;
  /** For 'grow-disk': the size that the device is to get. */
  readonly bytes?: number | undefined;
  readonly deleteData?: boolean;
}

export interface Change {
  readonly text: string;
  readonly destroysData?: boolean;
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
  /** Its disk is about to be declared the source of the first sync. */
  readonly becomesSource?: boolean;
  readonly isMoved?: boolean;
  /** Its disk is attached, and another one is to take its place. */
  readonly changesDisk?: boolean;
  /** Of the running device. */
  readonly deviceBytes?: number;
  /** How large a device its disk holds once it is set up, and once its file has the new size. */
  readonly room?: { readonly now: number; readonly grown: number } | undefined;
  readonly fileSystem?: MountedFileSystem | undefined;
  /** The authorities that it trusts, in PEM. */
  readonly authority?: string | undefined;
  readonly membership?: 'none' | 'ours' | 'other' | undefined;
}

export interface MountedFileSystem {
  readonly kind: string;
  readonly folder: string;
  readonly bytes: number;
  /** Why it cannot grow while it is mounted. */
  readonly obstacle: string | undefined;
}

/** The last line of the output. */
export interface NodeAnswer {
  readonly format: number;
  readonly error?: string;
  readonly survey?: Survey;
}

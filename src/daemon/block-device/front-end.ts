/** What makes a minor a block device of the kernel: ublk, or a loop device over a FUSE file. */
import { type IoSizes } from '../../system/ublk';
import { type KeptDescriptors } from '../restart/supervisor-link';
import { type Services } from '../supervisor/services';
import { type KernelDevice } from './kernel-device';
import { type ReadOnlyBy, type ReadOnlyFlag } from './read-only-flag';

/** `unmap` is zeroing that may give space back. `punch` is either that or a discard: a loop device does not tell. */
export type TransferKind = 'read' | 'write' | 'flush' | 'discard' | 'zero' | 'unmap' | 'punch';

/** A request of the kernel that moves or changes data. */
export interface Transfer {
  readonly kind: TransferKind;
  readonly offset: number;
  readonly length: number;
  /** What is written; for a read, what is to be filled. */
  readonly data: Uint8Array | undefined;
  /** Of a write: it is answered when it is on stable storage. */
  readonly fua?: boolean;
  /** 0 or a positive errno; once. */
  answer(error: number): void;
}
export interface TransferServer {
  /** Bytes, as things are now. */
  readonly size: number;
  readonly blockSize: number;
  /** Bytes; 0: no discards. */
  readonly discardGranularity: number;
  serves(kind: 'discard' | 'punch'): boolean;
  /** Within an input of the engine's queue. */
  transferNow(request: Transfer): void;
  /** Runs `action` as such an input. */
  together(action: () => void): void;
}

/** What another daemon needs to go on serving a device. */
export type KeptFrontEnd = {
  /** RUN-DIRECTORY/block/SESSION/minor-N */
  readonly file: string;
  readonly blockSize: number;
  readonly readOnlyBy: ReadOnlyBy;
} & (
  | { readonly loop: number; readonly ublk?: undefined }
  | { readonly ublk: number; readonly size: number; readonly discardGranularity: number }
);

/** The name under which the supervisor keeps the descriptor of a minor's front end. */
export const keptName = (minor: number): string => `fuse/${minor}`;

export interface FrontEndOwner {
  readonly minor: number;
  readonly services: Services;
  readonly kept: KeptDescriptors;
  /** Of the backing disk, if that is a block device. */
  ioSizes(): IoSizes | undefined;
  /** Bytes in one read or write of a new device. */
  largestTransfer(): number;
  /** `cause` is for the log. Afterwards `rebuild` helps. */
  onLost(cause: string): void;
  /** The node is another file than before. */
  onNewNode(): void;
  /** What `describe` says has changed. */
  onChanged(): void;
  /** Of a step that the device can do without. */
  onError(error: unknown): void;
}

/** The methods that return promises come one at a time. `start` and `rebuild` leave nothing behind when they reject. */
export interface FrontEnd {
  /** Undefined while there is none. */
  readonly device: KernelDevice | undefined;
  /** Bytes; of the kernel's device. */
  readonly blockSize: number;
  readonly size: number;
  readonly flag: ReadOnlyFlag;
  /** Whether the kernel sends requests again that a killed daemon had taken. */
  readonly canResend: boolean;

  start(): Promise<void>;
  rebuild(): Promise<void>;
  /** Gives the device the server's size and block size, as far as that can be done under its users. */
  adoptSize(isUsed: () => Promise<boolean>): Promise<void>;
  stop(): Promise<void>;

  describe(): KeptFrontEnd | undefined;
  /** While it is held, no further request reaches the server. */
  hold(held: boolean): void;
  /** Leaves the device as it is, and returns the descriptor that goes with `describe`. */
  giveUp(): number | undefined;
  /** In place of `start`. `describe` works at once. */
  adopt(kept: KeptFrontEnd, fd: number): Promise<void>;
}

import { type Moment, type Wishes } from './moment';

/** Where a backup goes. Until `commit` nothing there looks like a whole backup. */
export interface Destination {
  /** For the last message. */
  readonly name: string;
  readonly wishes?: Wishes;
  /** Before the moment, and before `wishes` are read. */
  prepare?(): Promise<void>;
  read(moment: Moment): Promise<void>;
  /** The daemon has confirmed what was read. */
  commit(moment: Moment): Promise<void>;
  /** Instead of `commit`, or after that has failed; `read` may still be at work. Says what is left. */
  abort(): Promise<string>;
  /** After `commit`. `isSound`: the data are current, and no damage is known. If it throws, the backup does not count as good. */
  afterwards?(isSound: boolean): Promise<void>;
  /** Last, whatever has happened. */
  close?(): Promise<void>;
}

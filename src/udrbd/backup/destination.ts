import { type Moment, type Wishes } from './moment';

/** Where a backup goes. Until `commit` nothing there looks like a whole backup. */
export interface Destination {
  /** For the last message. */
  readonly name: string;
  readonly wishes?: Wishes;
  read(moment: Moment): Promise<void>;
  /** The daemon has confirmed what was read. */
  commit(moment: Moment): Promise<void>;
  /** Instead of `commit`, or after that has failed; `read` may still be at work. Says what is left. */
  abort(): Promise<string>;
  /** After `commit`. If it throws, the backup is still whole. */
  afterwards?(): void;
}

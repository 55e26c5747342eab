/**
 * What a restore writes over the first piece of a volume, until all the rest is there. It is data, so every node has it, and
 * whatever is written there later ends it.
 */
import { PIECE } from './pieces';

const MARK = 'udrbd: a restore of this volume has not finished\n';

export function unfinishedHead(): Buffer {
  const head = Buffer.alloc(PIECE);
  head.write(MARK, PIECE - MARK.length, 'latin1');
  return head;
}

export const isUnfinishedRestore = (head: Uint8Array): boolean => unfinishedHead().equals(head);

/** The contents of such a volume, as descriptions store them. */
export const UNFINISHED_RESTORE = 'an unfinished restore';

export const takenDuringRestore = (name: string): string =>
  `${name} is of no use: it was taken while a restore of the volume had not finished`;

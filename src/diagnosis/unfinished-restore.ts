/**
 * What a restore writes over the first piece of a volume, until all the rest is there. It is data, so every node has it, and
 * whatever is written there later ends it.
 */

export const HEAD_BYTES = 1 << 20;
const MARK = 'udrbd: a restore of this volume has not finished\n';

export function unfinishedHead(): Buffer {
  const head = Buffer.alloc(HEAD_BYTES);
  head.write(MARK, HEAD_BYTES - MARK.length, 'latin1');
  return head;
}

export const isUnfinishedRestore = (head: Uint8Array): boolean => unfinishedHead().equals(head);

/** For a node on which a mount has failed: a command that prints the place of the mark. */
export const printMarkCommand = (device: string): [string, ...string[]] => [
  'dd',
  `if=${device}`,
  'bs=1',
  `skip=${HEAD_BYTES - MARK.length}`,
  `count=${MARK.length}`,
  'status=none',
];

export const showsMark = (printed: string | undefined): boolean => printed?.trim() === MARK.trim();

export const restoreToRepeat = (name: string): string =>
  `${name} has no file system, because a restore has not finished. Repeat it: udrbd restore ${name} BACKUP`;

/** The contents of such a volume, as descriptions store them. */
export const UNFINISHED_RESTORE = 'an unfinished restore';

export const takenDuringRestore = (name: string): string =>
  `${name} is of no use: it was taken while a restore of the volume had not finished`;

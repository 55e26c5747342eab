/** A line of acknowledged writes; it forks where a disk that does not have all of them is written to. */
interface Branch {
  length: number;
  readonly fork: Position | undefined;
}
/** How far a disk has come: the first `length` writes of a branch and all before it. */
export interface Position {
  readonly branch: Branch;
  readonly length: number;
}

/** With one more write. */
export function after(position: Position): Position {
  const isAtEnd = position.length === position.branch.length;
  const branch = isAtEnd ? position.branch : { length: 0, fork: position };
  return { branch, length: ++branch.length };
}

/** True if everything at `one` is also at `two`. */
export function isAncestor(one: Position, two: Position): boolean {
  let at: Position | undefined = two;
  while (at !== undefined && at.branch !== one.branch) at = at.branch.fork;
  return at !== undefined && one.length <= at.length;
}
export const samePosition = (one: Position, two: Position): boolean =>
  isAncestor(one, two) && isAncestor(two, one);

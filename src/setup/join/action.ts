/** One effect of a set-up: a plan shows the text, and the same list is then carried out. */

export interface Action {
  readonly text: string;
  readonly run: () => void;
}

export const actionIf = (isNeeded: boolean, text: string, run: () => void): Action[] =>
  isNeeded ? [{ text, run }] : [];

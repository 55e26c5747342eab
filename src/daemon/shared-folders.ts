/** The workers of a host make and remove the folders of their links at the same time. */
import { errorCode } from '../program/system-error';

const TRIES = 10;

/** Repeats `action` if another worker has just made or removed a folder that it works in. */
export function inSharedFolder<Result>(action: () => Result): Result {
  for (let left = TRIES; ; left--) {
    try {
      return action();
    } catch (error) {
      if (left === 1 || !['ENOENT', 'EEXIST'].includes(errorCode(error))) throw error;
    }
  }
}

/** Milliseconds. */
const SHORTEST = 1000;
/** A link that is only unsteady comes back within so many attempts. */
const QUICK_ATTEMPTS = 3;

/** Milliseconds to wait after so many failures in a row: a second at first, then twice as long each time, up to `connect-int`. */
export const retryPause = (failures: number, connectInt: number): number =>
  Math.max(SHORTEST, Math.min(SHORTEST * 2 ** (failures - QUICK_ATTEMPTS), connectInt * 1000));

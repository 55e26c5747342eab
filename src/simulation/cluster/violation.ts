/** Something happened that must never happen: the finding of a simulation. */
export class Violation extends Error {
  override readonly name = 'Violation';
}

/** What ended a run: the checker's finding, or where the engine broke. */
export function failureOf(error: unknown): string {
  if (!(error instanceof Error)) throw error;
  return error instanceof Violation ? error.message : (error.stack ?? error.message);
}

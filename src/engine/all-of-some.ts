/** As `every`, but false for an empty list. */
export const allOfSome = <T>(items: readonly T[], holds: (item: T) => boolean): boolean =>
  items.length > 0 && items.every(holds);

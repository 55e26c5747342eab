/** Starts something for each item. `done` is called when all have ended, which may be at once. */
export function whenAll<T>(
  items: readonly T[],
  start: (item: T, ended: () => void) => void,
  done: () => void,
): void {
  let open = items.length + 1;
  const ended = (): void => {
    if (--open === 0) done();
  };
  for (const item of items) start(item, ended);
  ended();
}

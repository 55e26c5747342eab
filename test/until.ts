/** Waiting for what other processes, or other turns of the event loop, will do: never for a time that should suffice. */

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Waits until `holds`, at most `ms`: CI shares two cores. Asks less and less often, since asking may start a program. */
export async function until(
  what: string | (() => string),
  holds: () => Promise<boolean> | boolean,
  ms = 60_000,
): Promise<void> {
  const began = Date.now();
  while (!(await holds())) {
    const waited = Date.now() - began;
    if (waited > ms) throw new Error(`waited in vain: ${typeof what === 'string' ? what : what()}`);
    await pause(Math.min(waited / 4, 400));
  }
}

/** Nothing of this process runs for so long: the machine had no time for it. */
export function stall(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** V8 lets 64 MiB of dead buffers pile up before it collects them, which is more than the proxy may spare. */
import v8 from 'node:v8';
import vm from 'node:vm';

const MOST_GARBAGE = 12 * 2 ** 20;

let garbage = 0;
let collect: (() => void) | undefined;

/** To be told of buffers that were left to the garbage collector. */
export function noteGarbage(bytes: number): void {
  garbage += bytes;
  if (garbage < MOST_GARBAGE) return;
  garbage = 0;
  if (collect === undefined) {
    v8.setFlagsFromString('--expose-gc');
    collect = vm.runInNewContext('gc') as () => void;
  }
  collect();
}

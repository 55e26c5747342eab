/** Re-evaluates the application flushes that have not completed. Call it after changing anything that they wait for. */
import { type Resource } from '../../model/objects';

export function lookAtFlushes({ io }: Resource): void {
  if (io.flushes.length === 0) return;
  for (const flush of io.flushes.slice()) flush.look();
}

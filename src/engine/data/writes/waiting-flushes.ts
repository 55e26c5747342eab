/** Application flushes that have not completed. Code that changes what they wait for lets them look again. */
import { type Resource } from '../../model/objects';

export function lookAtFlushes({ io }: Resource): void {
  if (io.flushes.length === 0) return;
  for (const flush of io.flushes.slice()) flush.look();
}

/**
 * The first sync is skipped for disks that are stamped as empty. A plan only samples a large block device, so before that
 * stamp all of it is read.
 */
import { say } from '../../program/write-line';
import { roughSize } from '../../diagnosis/quantities';
import { findData, isSampled } from './disk-contents';
import { type Joining } from './joining';
import { type DiskPlan, refuseData } from './plan-disk';

/** Milliseconds between two lines of progress. */
const TELL_EVERY = 30_000;

/** The plan to carry out. `hasSource`: another disk has the data, so this one gets a full sync anyway. Changes nothing. */
export function provenEmpty(joining: Joining, plan: DiskPlan, hasSource: boolean): DiskPlan {
  const { steps, contents } = plan;
  if (!steps.includes('stamp-empty') || contents === undefined || !isSampled(contents)) return plan;
  // This disk is copied over the others.
  if (steps.includes('declare-good')) return plan;
  if (hasSource || joining.dataOn !== undefined)
    return { steps: steps.filter((step) => step !== 'stamp-empty'), contents };
  const [path, size] = [joining.me.disk ?? '', roughSize(contents.bytes)];
  say(
    1,
    `# read all ${size} of ${path}, to be sure that it is empty. With --data-on HOST, a full sync takes the place of this.`,
  );
  let told = performance.now();
  const found = findData(path, contents, (bytes) => {
    if (performance.now() - told < TELL_EVERY) return;
    told = performance.now();
    say(1, `# ${roughSize(bytes)} of ${size} are empty`);
  });
  return found === undefined
    ? plan
    : refuseData(joining, { ...contents, path }, `data at ${roughSize(found)}`);
}

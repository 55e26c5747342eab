/**
 * The first sync is skipped for disks that are stamped as empty. A plan only samples a large block device, so before that
 * stamp all of it is read.
 */
import { say } from '../../program/write-line';
import { roughSize } from '../../diagnosis/quantities';
import { findData, isSampled } from './disk-contents';
import { type Joining } from './joining';
import { type DiskPlan, refuseData } from './plan-disk';
import { knownDisksFolderOf } from '../../host-files/last-known-disk';
import { runDirectoryPath } from '../../host-files/run-directory';
import { voteFilesOf, votesFolderOf } from '../../host-files/votes/vote-files';
import { type Cluster } from '../cluster';

/** Milliseconds between two lines of progress. */
const TELL_EVERY = 30_000;

/** This node has had a disk of the resource attached. */
export const remembersDisk = ({ name }: Cluster): boolean =>
  [votesFolderOf(process.env), knownDisksFolderOf(runDirectoryPath(process.env))].some(
    (folder) => voteFilesOf(folder, name).length > 0,
  );

/** The disk then waits for a full sync. One that `--data-on` names is taken as it is. */
export const withoutEmptyStamp = (plan: DiskPlan): DiskPlan =>
  plan.steps.includes('declare-good')
    ? plan
    : { ...plan, steps: plan.steps.filter((step) => step !== 'stamp-empty') };

/** The plan to carry out. `hasSource`: another disk has the data, so this one gets a full sync anyway. Changes nothing. */
export function provenEmpty(joining: Joining, plan: DiskPlan, hasSource: boolean): DiskPlan {
  const { steps, contents } = plan;
  if (!steps.includes('stamp-empty') || contents === undefined || !isSampled(contents)) return plan;
  // This disk is copied over the others.
  if (steps.includes('declare-good')) return plan;
  if (hasSource || joining.dataOn !== undefined) return withoutEmptyStamp(plan);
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

/** All that is to say about a resource on its host, worst first. */
import { badBlockFindings } from './bad-blocks';
import { certificateFindings } from './certificates';
import { drbdadm } from './commands';
import { driftFindings } from './configuration-drift';
import { connectionFindings } from './connections';
import { diskFindings } from './disks';
import { spaceFindings } from './disk-space';
import { divergenceFindings } from './diverged-data';
import { type Case, type Finding, Weight } from './finding';
import { hangingFindings } from './hanging-io';
import { caseOf, type HostState, isStandby } from './host-state';
import { lateGrowthFindings } from './late-growth';
import { missingDeviceFindings } from './missing-block-device';
import { nextStartFindings } from './next-start';
import { keptDown, pacemakerFindings } from './pacemaker-findings';
import { promotionFindings } from './promotion';
import { readerFindings } from './readers';
import { refusedCommandFindings } from './refused-commands';
import { refusedOpenFindings } from './refused-opens';
import { resyncFindings } from './resyncs';
import { scrubFindings } from './scrub-findings';
import { voteFindings } from './stored-votes';
import { suspensionFindings } from './suspended-io';
import { engineDefect } from './engine-defect';
import { sectorSizeFindings } from './sector-sizes';

export function diagnose(subject: Case): readonly Finding[] {
  // All else follows from it, and the usual advice would undo what protects the data.
  const defect = engineDefect(subject);
  if (defect !== undefined) return [defect];
  return [
    ...hangingFindings(subject),
    ...suspensionFindings(subject),
    ...diskFindings(subject),
    ...spaceFindings(subject),
    ...voteFindings(subject),
    ...divergenceFindings(subject),
    ...driftFindings(subject),
    ...connectionFindings(subject),
    ...certificateFindings(subject),
    ...resyncFindings(subject),
    ...badBlockFindings(subject),
    ...scrubFindings(subject),
    ...sectorSizeFindings(subject),
    ...missingDeviceFindings(subject),
    ...lateGrowthFindings(subject),
    ...readerFindings(subject),
    ...promotionFindings(subject),
    ...refusedCommandFindings(subject),
    ...refusedOpenFindings(subject),
  ].sort((a, b) => b.weight - a.weight);
}

const notUp = (name: string): Finding => ({
  id: 'not-up',
  weight: Weight.Broken,
  title: 'not up',
  meaning: 'The resource is configured, but not up on this host.',
  data: 'Nothing is replicated to or from here, and there is no device.',
  steps: [
    {
      command: drbdadm('up', name),
      effect: 'brings the resource up; out-of-sync blocks are resynced from the newer data',
    },
  ],
});

const standby = (lower: string): Finding => ({
  id: 'standby',
  weight: Weight.Note,
  title: 'on standby',
  meaning: `The resource is stacked on ${lower}. It runs only on the host where ${lower} is Primary, which is not this one.`,
  steps: [],
});

export function diagnoseHost(state: HostState): readonly Finding[] {
  const subject = caseOf(state);
  const hold = state.pacemaker?.keptDown;
  const down = (): Finding => {
    if (isStandby(state)) return standby(state.configured?.lower?.name ?? '');
    return hold === undefined ? notUp(state.name) : keptDown(hold);
  };
  const own = subject === undefined ? [down()] : diagnose(subject);
  return [...own, ...pacemakerFindings(state), ...nextStartFindings(state)].sort(
    (a, b) => b.weight - a.weight,
  );
}

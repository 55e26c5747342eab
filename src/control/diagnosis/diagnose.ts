/** All that is to say about a resource on its host, worst first. */
import { drbdadm } from './commands';
import { driftFindings } from './configuration-drift';
import { connectionFindings } from './connections';
import { diskFindings } from './disks';
import { divergenceFindings } from './diverged-data';
import { type Case, type Finding, Weight } from './finding';
import { caseOf, type HostState } from './host-state';
import { promotionFindings } from './promotion';
import { refusedCommandFindings } from './refused-commands';
import { refusedOpenFindings } from './refused-opens';
import { resyncFindings } from './resyncs';
import { suspensionFindings } from './suspended-io';
import { engineDefect } from './engine-defect';
import { sectorSizeFindings } from './sector-sizes';

export function diagnose(subject: Case): readonly Finding[] {
  // All else follows from it, and the usual advice would undo what protects the data.
  const defect = engineDefect(subject);
  if (defect !== undefined) return [defect];
  return [
    ...suspensionFindings(subject),
    ...diskFindings(subject),
    ...divergenceFindings(subject),
    ...driftFindings(subject),
    ...connectionFindings(subject),
    ...resyncFindings(subject),
    ...sectorSizeFindings(subject),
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

export function diagnoseHost(state: HostState): readonly Finding[] {
  const subject = caseOf(state);
  return subject === undefined ? [notUp(state.name)] : diagnose(subject);
}

/** What Pacemaker does with the resource on this host, where that explains the state or is a fault itself. */
import { type Hold, retryCommand } from './cib';
import { shellWord } from '../program/shell';
import { type Finding, type Step, Weight } from './finding';
import { type HostState } from './host-state';

export const releaseStep = ({ command }: Hold): Step => ({
  command,
  effect: 'lets Pacemaker start it again, if you want that',
});

/** In place of "not up": `drbdadm up` would only be undone. */
export const keptDown = (hold: Hold): Finding => ({
  id: 'not-up',
  weight: Weight.Broken,
  title: 'not up: stopped by Pacemaker',
  meaning: `${hold.reason}, so the resource is not up on this host.`,
  data: 'Nothing is replicated to or from here, and there is no device.',
  steps: [releaseStep(hold)],
});

export function pacemakerFindings({
  host,
  pacemaker,
}: Pick<HostState, 'host' | 'pacemaker'>): readonly Finding[] {
  const { failed, servicesStopped } = pacemaker ?? {};
  const findings: Finding[] = [];
  if (failed !== undefined)
    findings.push({
      id: 'given-up-by-pacemaker',
      weight: Weight.Degraded,
      title: 'given up by Pacemaker',
      meaning: `${failed} has failed on this host, and Pacemaker does not try it here again: there is no fail-over to this host.`,
      steps: [
        {
          command: retryCommand(failed, host).map(shellWord).join(' '),
          effect: 'makes Pacemaker forget the failure, and try again',
        },
      ],
    });
  if (servicesStopped !== undefined)
    findings.push({
      id: 'stopped-by-pacemaker',
      weight: Weight.Note,
      title: 'services stopped by Pacemaker',
      meaning: `${servicesStopped.reason}, which runs on the Primary. Replication goes on.`,
      steps: [releaseStep(servicesStopped)],
    });
  return findings;
}

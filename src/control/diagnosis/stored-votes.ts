/** The votes that a host stores for quorum (drbdd(8)). */
import { drbdadm } from './commands';
import { type Case, type Finding, Weight } from './finding';

export function voteFindings({ facts, host, resource }: Case): readonly Finding[] {
  if (facts?.voteProblem === undefined || (resource.options.quorum ?? 'off') === 'off') return [];
  return [
    {
      id: 'votes-not-stored',
      weight: Weight.Degraded,
      title: 'its vote for quorum is not stored',
      meaning: `${facts.voteProblem}. ${host} stores the newest current UUID there, so that it never helps an older disk to gain quorum.`,
      data: `I/O goes on. But ${host} may not know that UUID after a restart: further failures can then take an operator, or lose writes.`,
      steps: [
        {
          first: `make that directory writable on ${host}, with some free space; a damaged file is replaced by the next vote`,
          command: drbdadm('why', resource.name),
          effect:
            'shows whether the vote is stored, which the daemon tries every few seconds; changes nothing',
        },
      ],
    },
  ];
}

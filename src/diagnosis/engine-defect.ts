/** A resource that the engine has stopped over a defect of its own. Its state in memory cannot be trusted, so it is not resumed. */
import { Role } from '../contract/states';
import { drbdadm, inTurn } from './commands';
import { demoteStep, isOpen, openerNames } from './demote';
import { type Case, type Finding, type Step, Weight } from './finding';

export function restartSteps(subject: Case): readonly Step[] {
  const { name, info } = subject.resource;
  return [
    { command: 'udrbd report', effect: 'saves what is needed to report the defect' },
    ...(info.role === Role.Primary ? [demoteStep(subject)] : []),
    {
      ...(isOpen(subject) && { first: `stop ${openerNames(subject)}, or unmount` }),
      command: inTurn(drbdadm('down', name), drbdadm('up', name)),
      effect: "starts the resource again from its meta-data. Run 'drbdadm verify' when it is connected",
    },
  ];
}

export function engineDefect(subject: Case): Finding | undefined {
  const violation = subject.facts?.violation;
  if (violation === undefined) return undefined;
  return {
    id: 'engine-defect',
    weight: Weight.Broken,
    title: 'stopped by a defect of udrbd',
    meaning: `The engine found an invariant violated (${violation}). It has suspended I/O and disconnected.`,
    data: 'Whether data is affected is unknown.',
    steps: restartSteps(subject),
  };
}

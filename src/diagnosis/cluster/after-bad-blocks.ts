/** The part of a plan for blocks that no disk can give. */
import { badBlockFindings, unblockingSteps } from '../bad-blocks';
import { type Case, type Step } from '../finding';
import { caseOf } from '../host-state';
import { type ClusterView, type PlanStep } from './cluster-view';

interface Plan {
  readonly notes: readonly string[];
  readonly steps: readonly PlanStep[];
}

function planOf(view: ClusterView, stepsOf: (subject: Case) => readonly Step[]): Plan | undefined {
  for (const subject of view.hosts.flatMap((host) => caseOf(host) ?? [])) {
    const steps = stepsOf(subject).map((step) => ({ ...step, where: step.where ?? subject.host }));
    const notes = badBlockFindings(subject).map(({ meaning }) => `${subject.host}: ${meaning}`);
    if (steps.length > 0) return { notes, steps };
  }
  return undefined;
}

/** Reconnecting alone would end the same way. */
export const unblockResync = (view: ClusterView): Plan | undefined =>
  planOf(view, (subject) =>
    (subject.facts?.volumes ?? []).flatMap(({ volume, badBlocks }) =>
      badBlocks === undefined ? [] : unblockingSteps(subject, volume, badBlocks),
    ),
  );

/** Only the first step: what a scrub finds decides on the next. */
export const afterBadBlocks = (view: ClusterView): Plan | undefined =>
  planOf(view, (subject) =>
    subject.facts?.volumes.some(({ badBlocks }) => badBlocks !== undefined)
      ? badBlockFindings(subject).flatMap(({ steps }) => steps.slice(0, 1))
      : [],
  );

/** The steps of a history as arguments of `udrbd lab`. */
import { nodeIdOf, type Step } from '../simulation/history/parse-history';
import { isFault } from '../simulation/managed/choices';

/** A split counts as many faults as its smaller side has nodes. */
export const faultCount = (steps: readonly Step[]): number =>
  steps.filter(isFault).reduce((sum, { verb, words }) => sum + (verb === 'isolate' ? words.length : 1), 0);

/** The node that has begun to be synced when the next step comes; undefined: the cluster has settled by then. */
export const interruptedTarget = ({ pause }: Step): number | undefined =>
  typeof pause === 'object' && 'condition' in pause ? nodeIdOf(pause.condition[0]) : undefined;

/** Undefined for what the lab has no command for. */
export function labArguments({ verb, words }: Step, names: readonly string[]): string[] | undefined {
  const indexes = words.map((word) => nodeIdOf(word));
  const hosts = indexes.map((index) => names[index] ?? '');
  switch (verb) {
    case 'kill':
    case 'power-off':
    case 'heal':
      return [verb, ...hosts];
    case 'up':
      return ['start', ...hosts];
    case 'unplug':
      return ['cut', ...hosts];
    case 'isolate':
      return ['partition', ...hosts, '/', ...names.filter((_, index) => !indexes.includes(index))];
    case 'fail':
      return ['disk', ...hosts, 'fail-writes'];
    case 'mend':
      return ['disk', ...hosts, 'mend'];
    default:
      return undefined;
  }
}

export function stepText(step: Step, names: readonly string[]): string {
  const fencing =
    step.verb === 'mend-fencing'
      ? '(fence-peer works again)'
      : `(fence-peer exits with ${step.words[0]} from now on)`;
  const text = labArguments(step, names)?.join(' ') ?? fencing;
  const target = interruptedTarget(step);
  return target === undefined ? text : `${text} (next step during the resync of ${names[target]})`;
}

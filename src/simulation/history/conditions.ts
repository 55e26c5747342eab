/** What a history waits for, or has to reach: `HOST: TEXT` in a log, or `HOST FACT VALUE and ...` at one moment. */
import { type Cluster } from '../cluster/cluster';
import { Arguments, BadStep, withLetters } from './arguments';
import { facts } from './facts';
import { type Step } from './parse-history';

export interface Watch {
  /** At some moment since the watch began. */
  isMet: boolean;
  /** Watches end in the opposite order of their beginnings, or never. */
  end(): void;
}

function watchLog(args: Arguments, host: string, text: string): Watch {
  const { log } = args.host(host).machine;
  const { listener } = log;
  const watch = { isMet: false, end: () => void (log.listener = listener) };
  log.listener = (line) => {
    listener?.(line);
    watch.isMet ||= withLetters(line).includes(text);
  };
  return watch;
}

function holds(cluster: Cluster, step: Step): boolean {
  const args = new Arguments(cluster, step);
  const node = args.host();
  const [found, wanted] = [args.oneOf(facts)(node, args), args.word()];
  if (wanted === '' || !args.isAtEnd) throw new BadStep(step, "one value, and 'and' before the next fact");
  return found === wanted;
}

function watchFacts(cluster: Cluster, parts: readonly Step[]): Watch {
  const { world } = cluster;
  const { observer } = world;
  // Not `every`: a mistake in the last part has to show, too.
  const isMet = !parts.map((part) => holds(cluster, part)).includes(false);
  const watch = { isMet, end: () => void (world.observer = observer) };
  world.observer = () => {
    observer();
    watch.isMet ||= parts.every((part) => holds(cluster, part));
  };
  return watch;
}

export function watchFor(cluster: Cluster, step: Step, condition: string): Watch {
  const [, host, text = ''] = /^(\w): (.+)$/.exec(condition) ?? [];
  if (host !== undefined) return watchLog(new Arguments(cluster, step), host, text);
  const parts = condition.split(' and ').map((part) => ({ ...step, words: part.split(' ') }));
  return watchFacts(cluster, parts);
}

/** False if `patience` milliseconds pass first. */
export function awaitCondition(cluster: Cluster, step: Step, condition: string, patience: number): boolean {
  const { world } = cluster;
  const watch = watchFor(cluster, step, condition);
  const end = world.now() + patience;
  while (!watch.isMet && world.step(end));
  watch.end();
  return watch.isMet;
}

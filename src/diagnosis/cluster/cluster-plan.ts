/**
 * One ordered plan for a resource, from what all hosts say. A plan goes as far as its outcome is certain and then has the
 * user ask again. Data is given up only when nothing harmless is left and every disk has been seen.
 */
import { ConnectionState } from '../../contract/states';
import { drbdadm } from '../commands';
import { diagnoseHost } from '../diagnose';
import { lowSpace, makeRoomStep } from '../disk-space';
import { type Finding, listed, Weight } from '../finding';
import { caseOf, type HostState, isStandby, type SilentHost } from '../host-state';
import { nextStartFindings } from '../next-start';
import { applyStep } from '../not-connected';
import { candidates, chooseKeeper } from './choose-keeper';
import { areConnected, ClusterView, connectionTo, type PlanStep, refusesAsOlder } from './cluster-view';
import { bringUpApart, endDivergence, losersTo, testHandshakes } from './end-divergence';
import { hangingSteps } from './hanging-steps';
import { closeReaders, harmlessSteps, networkRemedy } from './harmless-steps';
import {
  acceptOlderData,
  hasUpToDateDisks,
  initializeDisks,
  isCopying,
  lastResorts,
  outliveReplacedDisks,
} from './last-resorts';
import { restartSteps } from '../engine-defect';
import { afterBadBlocks, unblockResync } from './after-bad-blocks';
import { afterShrink } from './after-shrink';
import { afterScrub, afterVerify } from './after-verify';
import { withdrawDiscards } from './withdraw-discards';

export interface Wishes {
  /** Hosts that will not come back; what only they have may be given up. */
  readonly gone: readonly string[];
  /** The host whose data counts, where one has to be chosen. */
  readonly keep: string | undefined;
}

export interface ClusterPlan {
  /** Sentences: who has the newest data, what is unknown, what was chosen and why. */
  readonly notes: readonly string[];
  readonly steps: readonly PlanStep[];
}

/** Hosts of which it is unknown what data they have. */
function unknownNotes(view: ClusterView, silent: readonly SilentHost[]): readonly string[] {
  return [
    ...silent.map(
      ({ host, problem }) => `${host} could not be asked (${problem}), so the state of its data is unknown.`,
    ),
    ...view.unread.map(
      ({ host }) => `The meta-data of ${host} were not read, so the state of its data is unknown.`,
    ),
  ];
}

function newestNote(view: ClusterView, isComplete: boolean): readonly string[] {
  const newest = candidates(view);
  if (newest.length === 0 || view.hasDiverged) return [];
  const names = listed(newest.map(({ host }) => host));
  return [
    `${isComplete ? 'The' : 'Of the disks that were seen, the'} newest data generation is on ${names}.`,
  ];
}

const OTHERWISE =
  'No step that gives up data is offered until every disk has been seen. For a host that will not come back, add --gone HOST.';

const areUnrelated = (view: ClusterView, pair: ClusterView['pairs'][number]): boolean =>
  view.haveDiverged(...pair) && view.unrelatedVolumes(...pair).length > 0;

function divergenceNotes(view: ClusterView): readonly string[] {
  const note = (isUnrelated: boolean, title: string, what: string): readonly string[] => {
    const pairs = view.pairs
      .filter((pair) => view.haveDiverged(...pair) && areUnrelated(view, pair) === isUnrelated)
      .map(([one, other]) => `${one.host} and ${other.host}`);
    return pairs.length === 0 ? [] : [`${title}: ${pairs.join('; ')} ${what}.`];
  };
  return [
    ...note(false, 'Split brain', 'each have writes that the other lacks'),
    ...note(true, 'Unrelated data', 'have no common history. Check that each has the right disk'),
  ];
}

/** No state tells which of two unrelated disks is the right one: even a Primary may have got another resource's disk. */
function keeperOf(view: ClusterView, keep: HostState | undefined): ReturnType<typeof chooseKeeper> {
  if (keep !== undefined) return { keeper: keep, because: 'you have chosen it' };
  return view.pairs.some((pair) => areUnrelated(view, pair)) ? undefined : chooseKeeper(view);
}

const askForKeeper = ({ name }: ClusterView): string =>
  'Nothing shows which data are the right ones, so no disk is overwritten until you say so. If a host has the wrong disk, as when two disks have swapped their names, give it the right one. ' +
  `Else name the host whose data you want to keep: drbdadm why --cluster ${name} --keep HOST`;

function divergencePlan(view: ClusterView, isComplete: boolean, keep: HostState | undefined): ClusterPlan {
  const split = divergenceNotes(view);
  const steps = bringUpApart(view);
  const choice = keeperOf(view, keep);
  if (steps.length > 0 || !isComplete) return { notes: split, steps };
  if (choice === undefined) return { notes: [...split, askForKeeper(view)], steps };
  const { keeper, because } = choice;
  const readers = closeReaders(view);
  const tests = testHandshakes(view, keeper);
  if (tests.length > 0) return { notes: split, steps: [...readers, ...tests] };
  const others = listed(losersTo(view, keeper).map(({ host }) => host));
  const chosen = `This plan keeps the data of ${keeper.host}, because ${because}. Save what you need from ${others} first, or choose otherwise with --keep HOST.`;
  return { notes: [...split, chosen], steps: [...readers, ...endDivergence(view, keeper)] };
}

/** Both keep trying to connect: the network. */
function networkSteps(view: ClusterView, pairs: ClusterView['pairs']): readonly PlanStep[] {
  return pairs.flatMap(([one, other]) => {
    const connection = connectionTo(one, other);
    if (connection === undefined || areConnected(one, other)) return [];
    if (connectionTo(other, one)?.info.connection === ConnectionState.StandAlone) return [];
    return [
      {
        where: one.host,
        first: networkRemedy(one, other),
        command: drbdadm('status', view.name),
        effect: 'shows the progress; the hosts connect by themselves',
      },
    ];
  });
}

/** A host that is refused for its older data may be accepted once the other links work, so these are repaired before anything is forced. */
function joinHosts(view: ClusterView): readonly PlanStep[] {
  const unrefused = view.pairs.filter(
    ([one, other]) => !refusesAsOlder(one, other) && !refusesAsOlder(other, one),
  );
  const remedies = [
    networkSteps(view, unrefused),
    outliveReplacedDisks(view),
    networkSteps(view, view.pairs),
  ];
  return remedies.find((steps) => steps.length > 0) ?? [];
}

function firstSource(view: ClusterView): ClusterPlan {
  const [host] = view.hosts;
  const note =
    'All disks are new. If one of them holds data that you want to keep, name its host with --keep HOST.';
  const steps = view.volumes.map((volume) => ({
    where: host?.host ?? '',
    first: 'make sure that all disks are empty',
    command: drbdadm('new-current-uuid', '--clear-bitmap', `${view.name}/${volume}`),
    effect: 'declares all disks UpToDate, and skips the initial sync',
  }));
  return { notes: [note], steps };
}

function remedy(view: ClusterView, isComplete: boolean, wishes: Wishes): ClusterPlan {
  const keep = view.hosts.find(({ host }) => host === wishes.keep);
  const restarts = view.hosts.flatMap((host) => {
    const subject = host.facts?.violation === undefined ? undefined : caseOf(host);
    return subject === undefined ? [] : restartSteps(subject).map((step) => ({ ...step, where: host.host }));
  });
  const only = (steps: readonly PlanStep[]): ClusterPlan => ({ notes: [], steps });
  const keeper = isComplete && view.hasDiverged ? keeperOf(view, keep)?.keeper : undefined;
  const urgent = [...withdrawDiscards(view, keeper), ...restarts];
  if (urgent.length > 0) return only(urgent);
  const hanging = hangingSteps(view);
  if (hanging.length > 0) return only(hanging);
  // Sizes are compared before UUIDs, so not even a split brain can be resolved before they agree.
  const shrink = afterShrink(view, isComplete ? keep : undefined);
  if (shrink !== undefined) return shrink;
  if (view.hasDiverged) return divergencePlan(view, isComplete, keep);
  const harmless = harmlessSteps(view);
  if (harmless.length > 0 || !isComplete) return only(harmless);
  const blank = initializeDisks(view);
  if (blank.length > 0) return only(blank);
  const older = acceptOlderData(view, wishes.gone);
  if (older.length > 0) return only(older);
  const apart = joinHosts(view);
  if (apart.length > 0) return only(apart);
  // Writes that wait for a lost host to be fenced hold up a resync of their blocks.
  const awaitsFencing =
    wishes.gone.length > 0 && view.hosts.some(({ resource }) => resource?.info.suspFencing);
  if (isCopying(view) && !awaitsFencing)
    return { notes: ['A resync or verify is under way, and ends by itself.'], steps: [] };
  if (keep === undefined && !view.hosts.some((host) => view.hasData(host))) return firstSource(view);
  const differences =
    wishes.gone.length === 0
      ? (unblockResync(view) ??
        (hasUpToDateDisks(view) ? afterScrub(view) : undefined) ??
        afterVerify(view, keep))
      : undefined;
  if (differences !== undefined) return differences;
  const last = lastResorts(view, wishes.gone, keep);
  return (last.length === 0 ? afterBadBlocks(view) : undefined) ?? only(last);
}

function reachStep({ name, hosts }: ClusterView, { host, lacksResource }: SilentHost): PlanStep {
  const source = hosts.find(({ configured }) => configured?.isOfInit);
  if (lacksResource === true && source !== undefined) return { ...applyStep(name, host), where: source.host };
  return {
    where: host,
    first:
      lacksResource === true
        ? `copy the configuration of ${name} to ${host}`
        : `start ${host}, or make it reachable`,
    command: drbdadm('why', name),
    effect: 'shows its state; changes nothing',
  };
}

export function planCluster(
  name: string,
  hosts: readonly HostState[],
  silent: readonly SilentHost[],
  wishes: Wishes,
): ClusterPlan {
  const isHere = ({ host }: { readonly host: string }): boolean => !wishes.gone.includes(host);
  const view = new ClusterView(name, hosts.filter(isHere));
  const missing = silent.filter(isHere);
  // What only keeps a host from starting again is no matter of the data.
  const problemsOf = (findings: readonly Finding[]): number =>
    findings.filter(({ weight }) => weight > Weight.Note).length;
  const isWell = view.hosts.every(
    (host) => !isStandby(host) && problemsOf(diagnoseHost(host)) === problemsOf(nextStartFindings(host)),
  );
  const unknown = unknownNotes(view, missing);
  if (isWell && !view.hasDiverged) return { notes: unknown, steps: [] };
  const plan = remedy(view, unknown.length === 0, wishes);
  const room = view.hosts.flatMap((host) =>
    lowSpace(host).map((space) => ({ ...makeRoomStep(host, space), where: host.host })),
  );
  const reach = missing.map((host) => reachStep(view, host));
  const gone =
    wishes.gone.length === 0
      ? []
      : [
          `Remove ${listed(wishes.gone)} from the configuration afterwards, or give it new meta-data before it is started again.`,
        ];
  return {
    notes: [
      ...newestNote(view, unknown.length === 0),
      ...plan.notes,
      ...unknown,
      ...(unknown.length > 0 ? [OTHERWISE] : []),
      ...gone,
    ],
    steps: [...(plan.steps.length > 0 ? plan.steps : room), ...reach],
  };
}

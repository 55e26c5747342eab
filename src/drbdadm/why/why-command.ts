/** `drbdadm why`: what state a resource is in, how that came about, and which command helps. */
import { ControlError } from '../../program/control-error';
import { type Wishes } from '../../diagnosis/cluster/cluster-plan';
import { diagnoseHost } from '../../diagnosis/diagnose';
import { type HostState, isStandby } from '../../diagnosis/host-state';
import { readReports } from '../report/read-reports';
import { type ClusterAnswers } from '../../health/answers';
import { askCluster } from './ask-cluster';
import { askHost, HostQuestions, type LocalHost } from './ask-host';
import { otherDriver } from './other-driver';
import { stateDocument } from './state-document';
import { checkWishes, tellCluster } from './why-cluster';
import { WhyError } from './why-error';
import { exitCodes, statusOf, whyJson } from './why-json';
import { filled, printable, whyText, widthFor } from './why-text';

export interface WhyRequest {
  /** `state`: for the `--cluster` of another host. */
  readonly source: 'host' | 'cluster' | 'from' | 'state';
  /** Resources, none for all; with `from` archives. */
  readonly names: readonly string[];
  readonly wishes: Wishes;
  readonly isJson: boolean;
  /** The exit code is for monitoring. */
  readonly isCheck: boolean;
}

export interface WhyWorld {
  readonly host: LocalHost;
  /** Empty outside of a lab. */
  readonly labHosts: readonly LocalHost[];
  /** Undefined where it goes to no terminal. */
  readonly columns: number | undefined;
  stdout(text: string): void;
  stderr(text: string): void;
}

const FAILED = 1;
/** Where one host is lost all resources say the same: so many are explained, the others named. */
const EXPLAINED = 3;
const NAMED = 20;

/** Resources with which something is wrong, by what that is. */
function alike(states: readonly HostState[]): ReadonlyMap<string, readonly HostState[]> {
  const groups = new Map<string, HostState[]>();
  for (const state of states.filter((one) => !isStandby(one))) {
    const titles = diagnoseHost(state)
      .map(({ title }) => title)
      .join('; ');
    const group = groups.get(titles);
    if (group !== undefined) group.push(state);
    else if (titles !== '') groups.set(titles, [state]);
  }
  return groups;
}

function othersText(titles: string, states: readonly HostState[], columns: number): string {
  const rest = states.length - NAMED;
  const names =
    states
      .slice(0, NAMED)
      .map(({ name }) => name)
      .join(', ') + (rest > 0 ? ` and ${rest} more` : '');
  return filled(
    `${states.length} more (${titles}): ${names}. 'drbdadm why RESOURCE' explains each.`,
    '',
    columns,
  );
}

function overview(states: readonly HostState[], columns: number): string {
  if (states.length === 0) return 'No resource is configured for this host, and none runs.\n';
  const groups = alike(states);
  const texts: string[] = [];
  for (const [titles, group] of groups) {
    for (const state of group.slice(0, EXPLAINED)) texts.push(whyText(state, columns));
    if (group.length > EXPLAINED) texts.push(othersText(titles, group.slice(EXPLAINED), columns));
  }
  const well = states.length - [...groups.values()].flat().length;
  return [...texts, `${well} of ${states.length} resources are as they should be.\n`].join('\n');
}

interface Told {
  readonly text: string;
  readonly resources: readonly ClusterAnswers[];
}

function aboutCluster(resources: readonly ClusterAnswers[], request: WhyRequest, world: WhyWorld): Told {
  const { wishes, isJson, source, names } = request;
  checkWishes(resources, wishes);
  const isFromReports = source === 'from';
  const isNamed = !isFromReports && names.length > 0;
  return {
    resources,
    text: tellCluster(resources, {
      wishes,
      isJson,
      isNamed,
      isFromReports,
      columns: widthFor(world.columns),
    }),
  };
}

async function fromDaemon(request: WhyRequest, world: WhyWorld, questions: HostQuestions): Promise<Told> {
  const { names, source, isJson, wishes } = request;
  const columns = widthFor(world.columns);
  const present = await questions.states(names);
  const elsewhere = questions.hasDaemon ? undefined : otherDriver(world.host.env);
  if (elsewhere !== undefined) throw new WhyError(elsewhere);
  const unknown = names.find((name) => !present.some((state) => state.name === name));
  if (unknown !== undefined && source !== 'state')
    throw new WhyError(`'${unknown}' is neither configured nor running on this host.`);
  const states: HostState[] = [];
  for (const state of present) states.push(await questions.withJournal(state));
  const alone = (states: readonly HostState[]): readonly ClusterAnswers[] =>
    states.map((state) => ({ name: state.name, hosts: [state], silent: [] }));
  if (source === 'host' && !isJson && names.length === 0)
    return { text: overview(states, columns), resources: alone(states) };
  if (source === 'cluster') {
    const ways = { env: world.host.env, labHosts: world.labHosts, gone: wishes.gone };
    return aboutCluster(await askCluster(states, names, ways), request, world);
  }
  const resources = alone(states);
  if (source === 'state') return { resources, text: stateDocument(states) };
  return {
    resources,
    text: isJson ? whyJson(resources) : states.map((state) => whyText(state, columns)).join('\n'),
  };
}

export async function runWhy(request: WhyRequest, world: WhyWorld): Promise<number> {
  const { source, wishes, names, isCheck } = request;
  const questions = new HostQuestions(world.host);
  try {
    if (source !== 'cluster' && source !== 'from' && (wishes.gone.length > 0 || wishes.keep !== undefined))
      throw new WhyError('--gone and --keep need --cluster or --from.');
    const { text, resources } =
      source === 'from'
        ? aboutCluster(readReports(names), request, world)
        : await fromDaemon(request, world, questions);
    world.stdout(source === 'state' || request.isJson ? text : printable(text));
    return isCheck ? exitCodes[statusOf(resources, source === 'cluster' || source === 'from')] : 0;
  } catch (error) {
    if (!(error instanceof WhyError || error instanceof ControlError)) throw error;
    world.stderr(printable(`${error.message}\n`));
    return isCheck ? exitCodes.unknown : FAILED;
  } finally {
    questions.close();
  }
}

/** What `why` says of a resource that runs. */
export async function explainRunning(host: LocalHost, name: string, columns: number): Promise<string> {
  try {
    return printable(
      (await askHost(host, [name])).map((state) => whyText(state, widthFor(columns))).join(''),
    );
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    return error.message;
  }
}

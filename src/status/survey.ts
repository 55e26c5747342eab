/** Asks every node that this one knows of, and those that they know of. In a lab, all its hosts. */
import os from 'node:os';
import { loadConfig } from '../config/load-config';
import { type LoadResult } from '../config/load-types';
import { hostName } from '../host-files/run-directory';
import { udrbd } from '../diagnosis/commands';
import { driverVersion } from '../program/driver-version';
import { addressFinder } from '../drbdadm/host/local-addresses';
import { type Answer, askDirectly, hostsToAsk, overSsh, sideBySide } from '../drbdadm/why/ask-cluster';
import { type LocalHost } from '../drbdadm/why/ask-host';
import { runDrbdmeta } from '../drbdmeta/run';
import { type ClusterAnswers } from '../health/answers';
import { type NodeState } from '../health/duties';
import { toBytes } from '../language/characters';
import { hostState } from '../lab/daemons';
import { type Lab, LabError, loadLab } from '../lab/lab';
import { hostEnvironment } from '../lab/lab-host';
import { chosenDirectory, type LabChoice, labOption } from '../lab/places';

/** Something that the user can mend, told in a sentence. */
export class ClusterError extends Error {}

export const loadOn = (name: string, env: NodeJS.ProcessEnv): LoadResult =>
  loadConfig({
    configFile: env.UDRBD_CONFIG ? toBytes(env.UDRBD_CONFIG) : undefined,
    nodeName: toBytes(name),
    inherit: true,
    driverVersion: () => driverVersion(env),
    isLocalAddress: addressFinder(),
  });

export const ownName = (): string => hostName(process.env, os.hostname);

const localHost = (name: string, env: NodeJS.ProcessEnv): LocalHost => ({
  name,
  env,
  drbdmeta: runDrbdmeta,
  load: () => loadOn(name, env),
});

/** The lab that the options or `UDRBD_LAB` name. Without either, the unnamed lab if this machine has no resource of its own. */
export function labOf(choice: LabChoice): Lab | undefined {
  const { env } = process;
  const isNamed = choice.lab !== undefined || choice.dir !== undefined || Boolean(env.UDRBD_LAB);
  if (!isNamed && (env.UDRBD_RUN_DIR || loadOn(ownName(), env).config.resources.length > 0)) return undefined;
  const directory = chosenDirectory(choice, env);
  const lab = loadLab(directory);
  if (lab === undefined && isNamed)
    throw new LabError(`There is no lab in ${directory}: 'udrbd lab list' shows yours.`);
  return lab;
}

async function askLab({ hosts, configFile }: Lab, names: readonly string[]): Promise<Map<string, Answer>> {
  const answers = hosts.map(async (host): Promise<[string, Answer]> => {
    const state = hostState(host);
    if (state === 'off' || state === 'stopped')
      return [host.name, `it is ${state === 'off' ? 'switched off' : 'frozen'}`];
    return [host.name, await askDirectly(localHost(host.name, hostEnvironment(host, configFile)), names)];
  });
  return new Map(await Promise.all(answers));
}

function revivalOf({ hosts, directory }: Lab, name: string): string | undefined {
  const host = hosts.find((one) => one.name === name);
  const verb = host !== undefined && hostState(host) === 'stopped' ? 'continue' : 'start';
  return host && `${udrbd('lab', verb, name)}${labOption(directory, process.env)}`;
}

const statesIn = (answers: ReadonlyMap<string, Answer>): readonly NodeState[] =>
  [...answers.values()].flatMap((answer) => (typeof answer === 'string' ? [] : answer));

/** The configuration may know this machine by a shorter name than `uname -n`. */
const underConfiguredName = (state: NodeState): NodeState => ({
  ...state,
  host:
    state.configured?.hosts.find(({ nodeId, runsOn }) => nodeId === state.configured?.nodeId && !runsOn)
      ?.name ?? state.host,
});

async function askMachines(names: readonly string[]): Promise<Map<string, Answer>> {
  const answer = await askDirectly(localHost(ownName(), process.env), names);
  if (typeof answer === 'string') throw new ClusterError(`${answer}\nRun this command on another node.`);
  // Only the nodes of other resources can know one that this node lacks.
  if (answer.length < new Set(names).size) return askMachines([]);
  const own = answer.map(underConfiguredName);
  const answers = new Map<string, Answer>([[own[0]?.host ?? ownName(), own]]);
  for (;;) {
    const named = new Set(
      statesIn(answers)
        .flatMap(hostsToAsk)
        .map(({ name }) => name),
    );
    const unasked = [...named].filter((name) => !answers.has(name));
    if (unasked.length === 0) return answers;
    const more = await Promise.all(unasked.map((name) => overSsh(name, names, process.env)));
    for (const [index, name] of unasked.entries()) {
      const states = more[index] ?? '';
      answers.set(
        name,
        typeof states === 'string' ? states : states.map((state) => ({ ...state, host: name })),
      );
    }
  }
}

/** `names`: none means all resources. */
export async function survey(lab: Lab | undefined, names: readonly string[] = []): Promise<ClusterAnswers[]> {
  const answers = await (lab === undefined ? askMachines(names) : askLab(lab, names));
  const states = Map.groupBy(statesIn(answers), ({ name }) => name);
  const unknown = names.find((name) => !states.has(name));
  if (unknown !== undefined) throw new ClusterError(`no node that answers has a resource '${unknown}'`);
  if (states.size === 0) {
    const silent = [...answers].flatMap(([host, answer]) =>
      typeof answer === 'string' ? `${host}: ${answer}` : [],
    );
    throw new ClusterError(
      silent.length > 0
        ? `no node answers (${silent.join('; ')})`
        : `no resource is configured for ${lab === undefined ? `the host name ${ownName()}` : 'the lab'}, and none runs. 'drbdadm dump' shows the configuration, and 'udrbd init' writes one.`,
    );
  }
  return [...states]
    .filter(([name]) => names.length === 0 || names.includes(name))
    .flatMap(([, all]) => {
      const first = all.find(({ configured }) => configured !== undefined) ?? all[0];
      if (first === undefined) return [];
      const { silent, ...rest } = sideBySide(first, answers);
      return { ...rest, silent: silent.map((one) => ({ ...one, revival: lab && revivalOf(lab, one.host) })) };
    });
}

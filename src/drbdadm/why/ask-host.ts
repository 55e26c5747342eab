/** Collects what a host of this machine knows of its resources: from its daemon, its configuration and its detached disks. */
import { type LoadResult } from '../../config/load-types';
import { type Resource } from '../../config/model';
import { connectToDaemon, type ControlClient } from '../../channel/client';
import { ControlError } from '../../program/control-error';
import { runDirectoryPath } from '../../host-files/run-directory';
import { byResource } from '../../contract/openers';
import { type ResourceFacts } from '../../contract/refusals';
import { type ResourceSnapshot } from '../../contract/snapshot';
import { diagnoseHost } from '../../diagnosis/diagnose';
import { spaceFinder } from '../../diagnosis/disk-space';
import { hangingDisks } from '../../diagnosis/hanging-io';
import { type HostState } from '../../diagnosis/host-state';
import { readScrubRecords } from '../../host-files/scrub/records';
import { type NodeState } from '../../health/duties';
import { mountHolders } from '../../health/mount-holders';
import { deviceNumbers, withDuties } from '../../health/read-duties';
import { shownText } from '../../language/diagnostic';
import { askPacemaker } from './ask-pacemaker';
import { configuredOf, mayHang, utf8 } from './configured';
import { fileSpace, isDeleted } from './file-space';
import { type runDrbdmeta } from '../../drbdmeta/run';

export interface LocalHost {
  readonly name: string;
  readonly env: NodeJS.ProcessEnv;
  /** Absent: nothing is compared with the configuration. */
  readonly load?: () => LoadResult;
  /** Reads the disks that are configured and not attached; free space is looked at only with it. Absent: no disk is touched. */
  readonly drbdmeta?: typeof runDrbdmeta;
}

const PATIENCE = 20_000;

export async function reach(env: NodeJS.ProcessEnv): Promise<ControlClient | undefined> {
  try {
    return await connectToDaemon({ env, start: false });
  } catch (error) {
    if (error instanceof ControlError && error.kind === 'no-daemon') return undefined;
    throw error;
  }
}

const withoutSecrets = (resource: ResourceSnapshot): ResourceSnapshot => ({
  ...resource,
  connections: resource.connections.map((connection) => ({
    ...connection,
    options: Object.fromEntries(
      Object.entries(connection.options).filter(([name]) => name !== 'shared-secret'),
    ),
  })),
});

function configuredResources(loaded: LoadResult | undefined): ReadonlyMap<string, Resource> {
  const resources = loaded?.config.resources.filter(({ ignore }) => !ignore) ?? [];
  return new Map(resources.map((resource) => [utf8(resource.name), resource]));
}

/** Other errors may come from who asks, such as a file that only root can read. */
const syntaxErrorIn = ({ diagnostics }: LoadResult): string | undefined =>
  diagnostics
    .filter(({ severity }) => severity === 'error')
    .map((error) => utf8(shownText(error)).trim())
    .find((text) => text.includes('Parse error'));

/** The host names of a resource that the configuration has, but not for this host. */
const namesOfOthers = (loaded: LoadResult | undefined, name: string): string[] | undefined =>
  loaded?.config.resources
    .find((one) => one.ignore && utf8(one.name) === name && one.hosts.every(({ kind }) => kind === 'on'))
    ?.hosts.flatMap(({ names }) => names.map(utf8));

function deletedDisks({ devices }: ResourceSnapshot): string[] | undefined {
  const deleted = devices.flatMap(({ disk }) => disk?.backingDevice ?? []).filter(isDeleted);
  return deleted.length === 0 ? undefined : deleted;
}

/** By volume. A disk that has failed is known from the configuration alone. */
function diskPaths(
  { devices }: ResourceSnapshot,
  wanted: Resource | undefined,
): readonly (readonly [number, string])[] {
  return devices.flatMap(({ volume, disk }) => {
    const configured = wanted?.me?.volumes.find(({ vnr }) => vnr === volume)?.disk;
    const path = disk?.backingDevice ?? (configured && utf8(configured));
    return path === undefined ? [] : [[volume, path] as const];
  });
}

/** By resource. While a disk hangs its file system may hang, too, and hold up whoever looks at it. */
function spaceOf(
  running: readonly ResourceSnapshot[],
  configured: ReadonlyMap<string, Resource>,
  facts: readonly ResourceFacts[],
): ReadonlyMap<string, HostState['space']> {
  if (facts.some((one) => hangingDisks({ facts: one }).length > 0 || one.volumes.some(mayHang)))
    return new Map();
  const disks = running.map((one) => [one.name, diskPaths(one, configured.get(one.name))] as const);
  const find = spaceFinder(disks.flatMap(([, paths]) => paths.flatMap(([, path]) => fileSpace(path))));
  return new Map(disks.map(([name, paths]) => [name, paths.flatMap(([volume, path]) => find(volume, path))]));
}

/** Milliseconds. */
const PATIENCE_WITH_OTHERS = 3000;

export class HostQuestions {
  private client: ControlClient | undefined;

  constructor(private readonly host: LocalHost) {}

  get hasDaemon(): boolean {
    return this.client !== undefined;
  }
  close(): void {
    this.client?.close();
  }

  /** A question that fails may end the connection, and the others are still worth asking. */
  private async ask<T>(question: (client: ControlClient) => Promise<T>): Promise<T | undefined> {
    if (this.client?.usable === false) this.client = await reach(this.host.env);
    try {
      return this.client && (await question(this.client));
    } catch (error) {
      if (!(error instanceof ControlError)) throw error;
      return undefined;
    }
  }

  /** The other resources matter too, since disks share file systems. But a worker that hangs must not hold up those that it does not have. */
  private async dump(names: readonly string[]): Promise<{
    readonly scopes: readonly (string | undefined)[];
    readonly snapshots: readonly ResourceSnapshot[];
  }> {
    const { client } = this;
    try {
      const patience = names.length > 0 ? PATIENCE_WITH_OTHERS : PATIENCE;
      return { scopes: [undefined], snapshots: (await client?.dump(undefined, patience)) ?? [] };
    } catch (error) {
      if (!client || names.length === 0 || !(error instanceof ControlError) || error.kind !== 'timeout')
        throw error;
      const dumps = await Promise.all(names.map((name) => client.dump(name, PATIENCE)));
      return { scopes: names, snapshots: dumps.flat() };
    }
  }

  /** Of the resources with these names that it knows, or of all; without their journals. Throws ControlError. */
  async states(names: readonly string[] = []): Promise<readonly NodeState[]> {
    const { env, name: host, drbdmeta } = this.host;
    if (this.client?.usable !== true) this.client = await reach(env);
    const { scopes, snapshots } = await this.dump(names);
    const running = new Map(snapshots.map((one) => [one.name, one]));
    const askEach = async <T>(
      question: (client: ControlClient, scope?: string) => Promise<readonly T[]>,
    ): Promise<T[]> =>
      (await this.ask((client) => Promise.all(scopes.map((scope) => question(client, scope)))))?.flat() ?? [];
    const facts = new Map(
      (await askEach((client, scope) => client.facts(scope))).map((one) => [one.name, one]),
    );
    const openers = byResource(await askEach((client, scope) => client.openers(scope)));
    const loaded = this.host.load?.();
    const [configured, syntaxError] = [configuredResources(loaded), loaded && syntaxErrorIn(loaded)];
    const space = drbdmeta && spaceOf([...running.values()], configured, [...facts.values()]);
    const managementOf = drbdmeta && askPacemaker(host, env);
    const states: HostState[] = [];
    for (const name of new Set(names.length > 0 ? names : [...running.keys(), ...configured.keys()])) {
      const [resource, wanted] = [running.get(name), configured.get(name)];
      if (resource === undefined && wanted === undefined) continue;
      states.push({
        name,
        host,
        resource: resource && withoutSecrets(resource),
        events: [],
        facts: facts.get(name),
        openers: openers.get(name),
        space: space?.get(name),
        syntaxError,
        unknownName: wanted === undefined ? namesOfOthers(loaded, name) : undefined,
        deletedDisks: resource && space?.has(name) === true ? deletedDisks(resource) : undefined,
        pacemaker: managementOf?.(name),
        ...(resource && (await readScrubRecords(runDirectoryPath(env), name))),
        at: Date.now(),
        configured:
          wanted && (await configuredOf(wanted, running, facts.get(name), drbdmeta && { env, drbdmeta })),
      });
    }
    return loaded && drbdmeta ? withDuties(states, loaded, configured, env) : states;
  }

  async withJournal(given: NodeState): Promise<NodeState> {
    const state = { ...given, events: (await this.ask((client) => client.journal(given.name))) ?? [] };
    const isHeld = state.openers !== undefined && diagnoseHost(state).some(({ id }) => id === 'held-open');
    return isHeld ? { ...state, mountHolders: mountHolders(deviceNumbers(state)) } : state;
  }
}

/** With their journals. */
export async function askHost(host: LocalHost, names: readonly string[]): Promise<readonly NodeState[]> {
  const questions = new HostQuestions(host);
  try {
    const states: HostState[] = [];
    for (const state of await questions.states(names)) states.push(await questions.withJournal(state));
    return states;
  } finally {
    questions.close();
  }
}

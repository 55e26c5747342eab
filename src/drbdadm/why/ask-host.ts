/** Collects what a host of this machine knows of its resources: from its daemon, its configuration and its detached disks. */
import { type LoadResult } from '../../config/load-types';
import { type Resource } from '../../config/model';
import { connectToDaemon, type ControlClient } from '../../control/channel/client';
import { ControlError } from '../../control/channel/control-error';
import { type ResourceSnapshot } from '../../control/contract/snapshot';
import { type HostState } from '../../control/diagnosis/host-state';
import { configuredOf, utf8 } from './configured';
import { type runDrbdmeta } from '../../drbdmeta/run';

export interface LocalHost {
  readonly name: string;
  readonly env: NodeJS.ProcessEnv;
  /** Absent: nothing is compared with the configuration. */
  readonly load?: () => LoadResult;
  /** Reads the disks that are configured and not attached. Absent: no disk is touched. */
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

function configuredResources({ load }: LocalHost): ReadonlyMap<string, Resource> {
  const resources = load?.().config.resources.filter(({ ignore }) => !ignore) ?? [];
  return new Map(resources.map((resource) => [utf8(resource.name), resource]));
}

export class HostQuestions {
  private client: ControlClient | undefined;

  constructor(private readonly host: LocalHost) {}

  get hasDaemon(): boolean {
    return this.client !== undefined;
  }
  close(): void {
    this.client?.close();
  }

  /** A daemon of an older release ends the connection over a question that it does not know. */
  private async ask<T>(question: (client: ControlClient) => Promise<T>): Promise<T | undefined> {
    if (this.client?.usable === false) this.client = await reach(this.host.env);
    try {
      return this.client && (await question(this.client));
    } catch (error) {
      if (!(error instanceof ControlError)) throw error;
      return undefined;
    }
  }

  /** Of the resources with these names that it knows, or of all; without their journals. Throws ControlError. */
  async states(names: readonly string[] = []): Promise<readonly HostState[]> {
    const { env, name: host, drbdmeta } = this.host;
    if (this.client?.usable !== true) this.client = await reach(env);
    const running = new Map((await this.client?.dump(undefined, PATIENCE))?.map((one) => [one.name, one]));
    const facts = new Map((await this.ask((client) => client.facts()))?.map((one) => [one.name, one]));
    const openers = new Map<string, NonNullable<HostState['openers']>>();
    for (const opener of (await this.ask((client) => client.openers())) ?? [])
      openers.set(opener.resource, [...(openers.get(opener.resource) ?? []), opener]);
    const configured = configuredResources(this.host);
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
        configured: wanted && (await configuredOf(wanted, resource, drbdmeta && { env, drbdmeta })),
      });
    }
    return states;
  }

  async withJournal(state: HostState): Promise<HostState> {
    return { ...state, events: (await this.ask((client) => client.journal(state.name))) ?? [] };
  }
}

/** With their journals. */
export async function askHost(host: LocalHost, names: readonly string[]): Promise<readonly HostState[]> {
  const questions = new HostQuestions(host);
  try {
    const states: HostState[] = [];
    for (const state of await questions.states(names)) states.push(await questions.withJournal(state));
    return states;
  } finally {
    questions.close();
  }
}

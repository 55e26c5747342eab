/** One volume of a resource in a drbd.conf, as a layout for the simulator. */
import { loadConfig, type Outcome, resolvePeers, validateResources } from '../config/load';
import { type Config, type Host, type Resource } from '../config/model';
import { fromBytes, toBytes } from '../language/characters';
import { shownText } from '../language/diagnostic';
import { type FileReader } from '../language/file-reader';
import { machineFiles } from '../language/read-files';
import { type Layout, type NodeLayout } from '../simulation/cluster/layout';
import { rehearsedOptions } from './rehearsed-options';
import { RehearsalError } from './rehearsal-error';

interface SubjectNode {
  /** A host's name, a floating address, or the name of the lower resource of a stacked section. */
  readonly name: string;
  readonly kind: Host['kind'];
  readonly minor: number;
}
export interface Subject {
  readonly resource: string;
  readonly volume: number;
  readonly volumes: readonly number[];
  /** In the order of `layout.nodes`. */
  readonly nodes: readonly SubjectNode[];
  readonly layout: Layout;
}

/** Histories name hosts by letters. */
const MOST_NODES = 26;

function mustBeRight({ diagnostics, exitCode }: Outcome, isValid = true): void {
  const errors = diagnostics.filter(({ severity }) => severity === 'error');
  if (isValid && exitCode === undefined && errors.length === 0) return;
  const lines = (errors.length > 0 ? errors : diagnostics).flatMap((one) =>
    [shownText(one), one.advice ?? []].flat(),
  );
  throw new RehearsalError(fromBytes(lines.join('\n')) || "The configuration is wrong: see 'drbdadm check'.");
}

/** A configuration, as each of its hosts reads it. */
export class Configuration {
  private readonly whole: Config;
  private readonly views = new Map<string, Config>();
  /** Standard input and pipes can be read only once. */
  private readonly texts = new Map<string, ReturnType<FileReader['read']>>();

  constructor(private readonly file: string | undefined) {
    this.whole = this.load('');
  }
  get resourceNames(): string[] {
    return this.whole.resources.map(({ name }) => fromBytes(name));
  }

  /** `RESOURCE` or `RESOURCE/VOLUME`; without a volume, its first. */
  subject(target: string): Subject {
    const [, name = target, number] = /^(.*)\/(\d+)$/.exec(target) ?? [];
    const resource = this.whole.resources.find((one) => one.name === toBytes(name));
    if (resource === undefined)
      throw new RehearsalError(
        `There is no resource '${name}'. The resources are: ${this.resourceNames.join(' ')}`,
      );
    const { hosts } = resource;
    if (hosts.length > MOST_NODES)
      throw new RehearsalError(`${name} has ${hosts.length} nodes; at most ${MOST_NODES} can be rehearsed.`);
    const volumes = hosts[0]?.volumes.map(({ vnr }) => vnr) ?? [];
    const volume = number === undefined ? volumes[0] : volumes.find((vnr) => vnr === Number(number));
    if (volume === undefined) throw new RehearsalError(`${name} has no volume ${number ?? 'at all'}.`);
    const nodes = hosts.map((_, index) => nodeLayout(this.viewOf(resource, index), volume));
    if (nodes.every(({ diskless }) => diskless)) throw new RehearsalError(`No node of ${name} has a disk.`);
    return {
      resource: name,
      volume,
      volumes,
      nodes: hosts.map((host) => ({
        name: fromBytes(host.lowerName ?? host.names[0] ?? ''),
        kind: host.kind,
        minor: host.volumes.find(({ vnr }) => vnr === volume)?.minor ?? 0,
      })),
      layout: { nodes, firstPrimary: 0 },
    };
  }

  private viewOf({ name, hosts }: Resource, index: number): Resource {
    const host = hosts[index];
    const nodeName = (host?.kind === 'floating' ? host.address?.address : host?.names[0]) ?? '';
    const view = this.load(nodeName).resources.find((one) => one.name === name);
    if (view?.me === undefined || view.me !== view.hosts[index])
      throw new RehearsalError(`In ${fromBytes(name)} two sections are for the host ${fromBytes(nodeName)}.`);
    mustBeRight(resolvePeers(view));
    return view;
  }
  private load(nodeName: string): Config {
    const known = this.views.get(nodeName);
    if (known !== undefined) return known;
    const read: FileReader['read'] = (name) => {
      const text = this.texts.get(name) ?? machineFiles.read(name);
      this.texts.set(name, text);
      return text;
    };
    const configFile = this.file === undefined ? undefined : toBytes(this.file);
    const result = loadConfig({ configFile, nodeName, inherit: true, reader: { ...machineFiles, read } });
    mustBeRight(result, result.config.valid);
    mustBeRight(validateResources(result.config, { dump: true }));
    this.views.set(nodeName, result.config);
    return result.config;
  }
}

function nodeLayout({ me, hosts, options, connections }: Resource, vnr: number): NodeLayout {
  const volume = me?.volumes.find((one) => one.vnr === vnr);
  return {
    nodeId: Number(me?.nodeId),
    diskless: me?.kind !== 'stacked' && (volume?.disk === undefined || volume.disk === 'none'),
    resource: rehearsedOptions('resource', [...options.resource, ...(me?.options ?? [])]),
    disk: rehearsedOptions('disk', volume?.diskOptions ?? []),
    connections: connections.flatMap(({ ignore, peer, netOptions, peerDevices }) =>
      ignore || peer === undefined
        ? []
        : {
            peer: hosts.indexOf(peer),
            net: rehearsedOptions('net', netOptions),
            peerDevice: rehearsedOptions(
              'peerDevice',
              peerDevices.find((one) => one.vnr === vnr)?.options ?? [],
            ),
          },
    ),
    hasFenceHandler: options.handlers.some(({ name }) => name === 'fence-peer'),
  };
}

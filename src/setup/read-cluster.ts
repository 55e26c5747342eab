/** A resource file as `init` writes it, or as somebody has edited it since, read by the parser of drbd.conf. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { loadConfig } from '../config/load-config';
import { type LoadResult } from '../config/load-types';
import { type Host, type Resource } from '../config/model';
import { hostName } from '../host-files/run-directory';
import { fromBytes, toBytes } from '../language/characters';
import { shownText } from '../language/diagnostic';
import { machineFiles } from '../language/read-files';
import { type Cluster, type ClusterNode, resourceFolder, type TlsFiles } from './cluster';
import { checkSafe, whyUnsafe } from './join/put-file';
import { readNotes } from './join-notes';
import { SetupError } from '../command/setup-error';
import { timeoutsIn } from './timeouts';
import { mainConfigFile } from '../command/main-config';

export interface ClusterFile {
  readonly cluster: Cluster;
  readonly text: string;
}

export interface ParsedFile extends ClusterFile {
  readonly resource: Resource;
}

/** The way to change what a running resource cannot. */
export const setUpAnew = ({ name }: Cluster): string =>
  `Run 'udrbd remove ${name}', which keeps the data, then 'udrbd init' anew and 'udrbd apply --data-on HOST'.`;

export const thisNodeName = (): string => hostName(process.env, os.hostname);
export { mainConfigFile };

export const loadFile = (file: string): LoadResult =>
  loadConfig({ configFile: toBytes(file), nodeName: thisNodeName(), inherit: true });

/** The errors in the words of drbdadm; undefined if there is none. */
export function errorsOf({ config, diagnostics, exitCode }: LoadResult): string | undefined {
  if (config.valid && exitCode === undefined) return undefined;
  const errors = diagnostics.filter(({ severity }) => severity === 'error');
  return errors.map((error) => fromBytes(shownText(error))).join('\n');
}

function nodeOf(host: Host, refuse: (why: string) => never): ClusterNode {
  const [name = ''] = host.names;
  const [volume, ...more] = host.volumes;
  const { address } = host;
  if (host.kind !== 'on' || host.names.length !== 1) refuse("has a host section that is not 'on NAME'");
  if (volume?.minor === undefined || more.length > 0) refuse(`does not have exactly one volume on ${name}`);
  if (volume.disk !== undefined && volume.metaDisk !== 'internal')
    refuse(`has external meta-data on ${name}`);
  if (address === undefined) refuse(`has no address in the section of ${name}`);
  return {
    name,
    id: Number(host.nodeId),
    address: address.address.replace(/[[\]]/g, ''),
    port: Number(address.port),
    disk: volume.disk === undefined ? undefined : fromBytes(volume.disk),
    minor: volume.minor,
    ...(volume.vnr !== 0 && { volume: volume.vnr }),
  };
}

function netOption({ options }: Resource, name: string): string | undefined {
  const value = options.net.find((option) => option.name === name)?.value;
  return value === undefined ? undefined : fromBytes(value);
}

/** On all nodes. */
export const diskOptionValues = ({ resource }: ParsedFile, option: string): string[] =>
  resource.hosts
    .flatMap(({ volumes }) => volumes.flatMap(({ diskOptions }) => diskOptions))
    .flatMap(({ name, value = '' }) => (name === option ? value : []));

function tlsOf(resource: Resource): TlsFiles | undefined {
  const [authority, certificate, key] = ['tls-keyring', 'tls-certificate', 'tls-privkey'].map((name) =>
    netOption(resource, name),
  );
  const isOn = netOption(resource, 'tls') === 'yes';
  return isOn && authority && certificate && key ? { authority, certificate, key } : undefined;
}

/** Where the configuration has this resource, else where a new one goes. */
export function installedFile(name: string): string {
  const main = mainConfigFile();
  const known = loadFile(main).config.resources.find((resource) => resource.name === name);
  return known === undefined ? path.join(resourceFolder(main), `${name}.res`) : fromBytes(known.origin.file);
}

/** A file, or else the name of a resource that this node has. */
export function fileOrInstalled(given: string): string {
  if (!/^\w[\w.-]*$/.test(given)) return given;
  const isFile = fs.statSync(given, { throwIfNoEntry: false })?.isFile() === true;
  if (isFile && whyUnsafe(given) === undefined) return given;
  // A stranger's file with the name of a resource is not what was meant.
  const file = installedFile(given);
  if (fs.existsSync(file)) {
    checkSafe(file);
    return file;
  }
  if (isFile) return given;
  throw new SetupError(
    `cannot read ${given}: there is no such file, and this node has no resource of that name. Run the command on a node that has it.`,
  );
}

/** `-` is standard input. */
export function readCluster(file: string): ParsedFile {
  const read = machineFiles.read(toBytes(file));
  const shown = file === '-' ? 'standard input' : file;
  if (read.kind !== 'text')
    throw new SetupError(`cannot read ${shown}: ${read.kind === 'directory' ? 'a directory' : read.reason}`);
  return clusterIn(read, file, shown);
}

export const clusterOfText = (text: string, shown: string): ParsedFile =>
  clusterIn({ kind: 'text', text: toBytes(text) }, '-', shown);

function clusterIn(
  read: { readonly kind: 'text'; readonly text: string },
  file: string,
  shown: string,
): ParsedFile {
  const loaded = loadConfig({
    configFile: toBytes(file),
    nodeName: thisNodeName(),
    inherit: true,
    reader: { ...machineFiles, read: (name) => (name === toBytes(file) ? read : machineFiles.read(name)) },
  });
  const errors = errorsOf(loaded);
  if (errors !== undefined) {
    const advice = file === '-' ? '' : `\nCorrect it, or copy a whole one over it, such as another node's.`;
    throw new SetupError(`${shown} cannot be used:\n${errors}${advice}`);
  }
  const refuse = (why: string): never => {
    throw new SetupError(`${shown} ${why}, unlike a file of 'udrbd init'. Use drbdadm for it.`);
  };
  const { resources, files } = loaded.config;
  const [resource] = resources;
  if (resource === undefined)
    throw new SetupError(
      `${shown} has no resource: it is empty, or cut off. Copy it again, or run 'udrbd init --from RESOURCE' on a node.`,
    );
  if (resources.length > 1) refuse(`has ${resources.length} resources`);
  if (files.length > 1) refuse('includes other files');
  if (!/^\w[\w.-]*$/.test(resource.name)) refuse('has a resource name with special characters');
  const text = fromBytes([...loaded.sources.values()][0] ?? read.text);
  const notes = readNotes(text, shown);
  const cluster = {
    name: resource.name,
    nodes: resource.hosts.map((host) => nodeOf(host, refuse)),
    secret: netOption(resource, 'shared-secret'),
    tls: tlsOf(resource),
    timeouts: timeoutsIn((name) => netOption(resource, name), notes.manager),
    ...notes,
  };
  return { cluster, text, resource };
}

/** The arguments of a command that takes several resources. */
export function readEach(all: readonly string[]): { given: string; file: string; read: ParsedFile }[] {
  const files = [...new Set(all)].map((given) => {
    const file = fileOrInstalled(given);
    return { given, file, read: readCluster(file) };
  });
  for (const [name, same] of Map.groupBy(files, ({ read }) => read.cluster.name))
    if (same.length > 1)
      throw new SetupError(
        `${same.map(({ given }) => given).join(' and ')} are both ${name}: give one of them`,
      );
  return files;
}

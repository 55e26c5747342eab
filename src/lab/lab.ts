/** A lab on disk: which hosts it has and where. */
import fs from 'node:fs';
import path from 'node:path';
import { whyNotOurs } from '../../bin/ownership.cjs';
import { loadConfig } from '../config/load-config';
import { removeWithMounts } from './remove-with-mounts';
import { removeStaleDevices } from '../daemon/block-device/stale-devices';
import { failureDirectory } from '../daemon/lab-failures/failure-files';
import { dropDaemons, stopDaemons } from './daemons';
import { beginNothingMore } from './run-on-host';
import { freeAddresses } from './free-addresses';
import { diskFiles, labConfiguration, type LabShape } from './lab-configuration';
import { LabError } from './lab-error';
import { createHostFiles, type LabHost } from './lab-host';
import { labWords, makeFolders, stateFile } from './places';

export { LabError };
export { defaultDirectory } from './places';

/** Longest path of a socket in bytes, less the longest name in a run directory. */
const LONGEST_RUN_DIRECTORY = 107 - '/drbd1048575.sock'.length;
const PORT = 7788;

export interface Lab {
  readonly directory: string;
  readonly configFile: string;
  readonly hosts: readonly LabHost[];
  /** The topmost directory that did not exist before; it goes with the lab. */
  readonly madeFrom?: string;
  /** What its configuration was made of; undefined if that is the user's own. */
  readonly shape?: LabShape;
  /** Bytes of each disk. */
  readonly size?: number;
}

function isLab(value: unknown): value is Lab {
  return (
    typeof value === 'object' &&
    value !== null &&
    'hosts' in value &&
    Array.isArray(value.hosts) &&
    'configFile' in value &&
    typeof value.configFile === 'string'
  );
}

/** The lab in that directory; undefined if there is none. */
export function loadLab(directory: string): Lab | undefined {
  const file = path.join(directory, stateFile);
  if (!fs.existsSync(file)) return undefined;
  // It names programs' configuration and handlers: whoever can write it decides what runs.
  const reason = whyNotOurs(file);
  if (reason !== undefined) throw new LabError(`The lab in ${directory} is not yours: ${reason}.`);
  let lab: unknown;
  try {
    lab = JSON.parse(fs.readFileSync(file, 'utf8'));
  } catch {
    // Said below.
  }
  if (!isLab(lab)) throw new LabError(`${file} is not the description of a lab`);
  return lab;
}

export interface OwnHost {
  readonly configuration: string;
  readonly disks: readonly string[];
  readonly firstMinor: number;
}
export interface LabPlan {
  readonly directory: string;
  readonly names: readonly string[];
  /** Of these, the ones without disks. */
  readonly clients?: readonly string[];
  /** Bytes of each disk. */
  readonly size: number;
  readonly shape?: LabShape;
  /** A configuration that differs from host to host, and the disks that it names. */
  ownHost?(host: LabHost, hosts: readonly LabHost[]): OwnHost;
  /** Whether hosts, links and disks can be made to fail. */
  readonly canFail?: boolean;
  readonly blockDevices?: boolean;
  /** Text of drbd.conf for these hosts. */
  configuration(hosts: readonly LabHost[]): string;
}

export function planHost(
  { directory, clients = [], shape, blockDevices = false }: Omit<LabPlan, 'configuration'>,
  name: string,
  address: string,
): LabHost {
  const home = path.join(directory, name);
  const runDirectory = path.join(home, 'run');
  if (Buffer.byteLength(runDirectory) > LONGEST_RUN_DIRECTORY)
    throw new LabError(`${runDirectory} is too long for a socket path: choose a shorter path with --dir.`);
  const disks = clients.includes(name) ? [] : shape && diskFiles(home, shape);
  return {
    name,
    directory: home,
    runDirectory,
    disk: path.join(home, 'disk'),
    address,
    port: PORT,
    ...(disks && { disks }),
    ...(shape?.resources === 0 && { configFile: path.join(home, 'drbd.conf') }),
    ...(blockDevices && { deviceDirectory: path.join(home, 'dev') }),
  };
}

const save = (lab: Lab): void =>
  fs.writeFileSync(path.join(lab.directory, stateFile), `${JSON.stringify(lab, null, 2)}\n`, { mode: 0o600 });

/** Its hosts have changed: new ones get their files, and the configuration names them all. */
export function changeHosts(lab: Lab, hosts: readonly LabHost[]): Lab {
  const changed = { ...lab, hosts };
  save(changed);
  fs.writeFileSync(lab.configFile, labConfiguration(hosts, lab.shape));
  return changed;
}

function prepareDirectory(directory: string): string | undefined {
  if (loadLab(directory) !== undefined)
    throw new LabError(
      `There is a lab in ${directory} already: 'udrbd lab down${labWords(directory, process.env)}' ends it.`,
    );
  try {
    if (fs.existsSync(directory) && fs.readdirSync(directory).length > 0)
      throw new LabError(`${directory} is not empty.`);
    // Its daemons would refuse it one by one, for root with the home of a user, say.
    const reason = whyNotOurs(directory);
    if (reason !== undefined)
      throw new LabError(`A lab in ${directory} is not safe: ${reason}. Choose another place with --dir.`);
    const made = makeFolders(directory);
    // It may have been there before, and open to all; it is to hold disks and secrets.
    fs.chmodSync(directory, 0o700);
    return made;
  } catch (error) {
    if (error instanceof LabError) throw error;
    const reason = error instanceof Error ? error.message : String(error);
    throw new LabError(`Cannot create a lab in ${directory}: ${reason}. Choose another place with --dir.`);
  }
}

/** An empty host gets a drbd.conf as a distribution has it: the software under test puts its files into drbd.d. */
export function writeOwnConfiguration({ configFile, directory }: LabHost, text?: string): void {
  if (configFile === undefined) return;
  if (text === undefined) fs.mkdirSync(path.join(directory, 'drbd.d'), { mode: 0o700 });
  fs.writeFileSync(configFile, text ?? 'global { usage-count no; }\ninclude "drbd.d/*.res";\n', {
    mode: 0o600,
  });
}

/** Makes directories, disks and the configuration; starts nothing. */
export async function createLab(plan: LabPlan): Promise<Lab> {
  const { directory, shape, size } = plan;
  const addresses = await freeAddresses(plan.names.length, PORT);
  const planned = plan.names.map((name, index) => planHost(plan, name, addresses[index] ?? ''));
  const own = planned.map((host) => plan.ownHost?.(host, planned));
  const hosts = planned.map((host, index): LabHost => {
    const found = own[index];
    if (found === undefined) return host;
    const { disks, firstMinor } = found;
    return { ...host, disks, firstMinor, configFile: path.join(host.directory, 'drbd.conf') };
  });
  const madeFrom = prepareDirectory(directory);
  const lab: Lab = {
    directory,
    configFile: path.join(directory, 'drbd.conf'),
    hosts,
    ...(madeFrom !== undefined && { madeFrom }),
    ...(shape && { shape, size }),
  };
  // First what `destroyLab` needs, so that whatever follows can be undone.
  save(lab);
  fs.writeFileSync(lab.configFile, plan.configuration(hosts), { mode: 0o600 });
  for (const [index, host] of hosts.entries()) {
    createHostFiles(host, plan.size, plan.canFail);
    writeOwnConfiguration(host, own[index]?.configuration);
  }
  return lab;
}

const endsAtOnce = ({ runDirectory, deviceDirectory }: LabHost): boolean =>
  deviceDirectory === undefined && fs.existsSync(failureDirectory(runDirectory));

/** Ends the daemons and removes everything. */
export async function destroyLab(lab: Lab): Promise<void> {
  // Whose disks may lose what was not flushed have no need to end in peace; block devices have users to wait for.
  const [ready, slow] = [lab.hosts.filter(endsAtOnce), lab.hosts.filter((host) => !endsAtOnce(host))];
  await dropDaemons(ready);
  await stopDaemons(slow);
  // A daemon that died has nobody to clear away its block devices.
  for (const { directory, runDirectory } of lab.hosts)
    if (fs.existsSync(runDirectory)) await removeStaleDevices(runDirectory, path.join(directory, 'dev'));
  for (const host of lab.hosts) await removeWithMounts(host.directory);
  fs.rmSync(lab.configFile, { force: true });
  fs.rmSync(path.join(lab.directory, stateFile), { force: true });
  const top = lab.madeFrom ?? lab.directory;
  for (let folder = lab.directory; folder.startsWith(top); folder = path.dirname(folder)) {
    try {
      fs.rmdirSync(folder);
    } catch {
      // Somebody put files of his own there.
      return;
    }
  }
}

/** Does `work`; whatever ends it, an interruption too, `undo` is done before the program ends. */
export async function undoneOnInterrupt<T>(work: () => Promise<T>, undo: () => Promise<void>): Promise<T> {
  const interrupted = (signal: NodeJS.Signals): void => {
    process.off('SIGINT', interrupted);
    process.off('SIGTERM', interrupted);
    process.off('SIGHUP', interrupted);
    beginNothingMore();
    void undo().finally(() => process.exit(signal === 'SIGINT' ? 130 : 143));
  };
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, interrupted);
  try {
    return await work();
  } finally {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.off(signal, interrupted);
  }
}

/** The commands of drbdadm that bring a host up. `proxy-up` fails on a host that has no proxy. */
export function startCommands(
  { configFile, shape }: Lab,
  { name, configFile: own }: LabHost,
): readonly string[] {
  if (shape?.resources === 0) {
    const { config } = loadConfig({ configFile: own, nodeName: name, inherit: true });
    if (config.valid && config.resources.every(({ me }) => me === undefined)) return [];
  }
  const text = fs.readFileSync(configFile, 'utf8').replace(/^\s*#.*/gm, '');
  const proxyHosts = [...text.matchAll(/\bproxy\s+on\s([^{]*)\{/g)].flatMap(([, names = '']) =>
    names.split(/[\s"]+/),
  );
  return proxyHosts.includes(name) ? ['up', 'proxy-up'] : ['up'];
}

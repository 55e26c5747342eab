/**
 * A lab out of the user's own drbd.conf: host names, options and stacked resources as they are; disks, addresses and
 * handlers that would end this machine are replaced.
 */
import path from 'node:path';
import { loadConfig } from '../config/load-config';
import { type Config } from '../config/model';
import { fromBytes } from '../language/characters';
import { type FileReader } from '../language/file-reader';
import { machineFiles } from '../language/read-files';
import { type LabPlan } from './lab';
import { LabError } from './lab-error';
import { type LabHost, programDirectory } from './lab-host';
import { replacePlaces } from './replace-places';

/** What handlers of many examples do to the machine. */
const ENDS_MACHINE = /sysrq-trigger|\b(reboot|halt|poweroff|shutdown)\b/;
/** The last part of addresses that move with a role between hosts. */
const FIRST_SHARED = 101;

/** `text`: what the file holds, if not what is on the disk. */
function read(file: string, nodeName: string, text?: string): Config {
  const reader: FileReader = {
    ...machineFiles,
    read: (name) => (name === file && text !== undefined ? { kind: 'text', text } : machineFiles.read(name)),
  };
  const { config, diagnostics } = loadConfig({ configFile: file, nodeName, inherit: true, reader });
  const [first] = diagnostics.filter(({ severity }) => severity === 'error');
  if (config.valid && first === undefined) return config;
  throw new LabError(`${file} cannot be used: ${first?.text ?? "see 'drbdadm check'"}`);
}

/** Who has which address: hosts by name, `undefined` for those that stacked resources share. */
function ownersOf(config: Config): ReadonlyMap<string, string | undefined> {
  const owners = new Map<string, string | undefined>();
  for (const { hosts, connections } of config.resources) {
    for (const { kind, names, address } of hosts)
      if (address !== undefined) owners.set(address.address, kind === 'on' ? names[0] : undefined);
    for (const { ends } of connections.flatMap(({ paths }) => paths))
      for (const { address, host } of ends)
        if (address !== undefined && !owners.has(address.address))
          owners.set(address.address, host?.kind === 'on' ? host.names[0] : undefined);
  }
  return owners;
}

const hasProxies = ({ resources }: Config): boolean =>
  resources
    .flatMap(({ hosts, connections }) => [
      ...hosts,
      ...connections.flatMap(({ paths }) => paths.flatMap(({ ends }) => ends)),
    ])
    .some(({ proxy }) => proxy !== undefined);

/** Every address becomes that of its host. One that had several has them on different ports. */
class Addresses {
  private readonly shared: string[] = [];
  private readonly taken = new Map<string, string>();

  constructor(
    private readonly owners: ReadonlyMap<string, string | undefined>,
    private readonly hosts: readonly Pick<LabHost, 'name' | 'address'>[],
  ) {}
  instead(address: string, port: string, owner = this.owners.get(address)): string {
    const place = this.hosts.find(({ name }) => name === owner)?.address ?? this.sharedAddress(address);
    for (let free = Number.parseInt(port, 10); ; free += 1000) {
      const end = `${place}:${free}`;
      const user = this.taken.get(end) ?? address;
      if (user !== address) continue;
      this.taken.set(end, address);
      return end;
    }
  }
  private sharedAddress(address: string): string {
    if (!this.shared.includes(address)) this.shared.push(address);
    const network = (this.hosts[0]?.address ?? '').replace(/\d+$/, '');
    return `${network}${FIRST_SHARED + this.shared.indexOf(address)}`;
  }
}

function handlerInstead(command: string, directory: string, host: string): string | undefined {
  if (!ENDS_MACHINE.test(command)) return undefined;
  const program = path.join(programDirectory(), 'udrbd');
  return `${process.execPath} ${program} lab power-off --dir ${directory} ${host}`;
}

/** Disks of a host as its configuration names them: all have to be in its folder. */
function disksIn(config: Config, host: string, home: string): readonly string[] {
  const volumes = config.resources.flatMap(({ me }) =>
    me?.kind === 'on' && me.names.includes(host) ? me.volumes : [],
  );
  const files = volumes.flatMap(({ disk, metaDisk }) => [disk, metaDisk]);
  const named = new Set(files.filter((file) => file !== undefined && file !== 'internal'));
  return [...named].map((file = '') => {
    if (path.dirname(file) !== home)
      throw new LabError(
        `${host} would use ${file} of this machine: move the disk statements into the resource, so that the lab can replace them.`,
      );
    return file;
  });
}

type HostPlace = Pick<LabHost, 'name' | 'address'>;

/** `say` gets a line for each thing that was replaced. */
export function ownLabPlan(
  directory: string,
  name: string,
  say: (text: string) => void,
): Pick<LabPlan, 'names' | 'configuration' | 'ownHost'> {
  const file = machineFiles.canonicalName(path.resolve(name));
  const config = read(file, '');
  const sections = config.resources.flatMap(({ hosts }) => hosts.filter(({ kind }) => kind === 'on'));
  const names = [...new Set(sections.flatMap((host) => host.names))];
  if (names.length === 0) throw new LabError(`${file} has no resource with hosts.`);
  const owners = ownersOf(config);
  const isProxied = hasProxies(config);
  /** One character a byte. */
  const textFor = (host: string, hosts: readonly HostPlace[], told: (line: string) => void): string => {
    const addresses = new Addresses(owners, hosts);
    const place = (section: string | undefined, base: string): string =>
      path.join(directory, section ?? host, base);
    return replacePlaces(file, machineFiles, {
      disk: (resource, volume, section) => place(section, `disk-${resource}-${volume}`),
      metaDisk: (original, section) => place(section, `meta-${path.basename(original)}`),
      // Behind proxies all hosts may have the same address, 127.0.0.1.
      address: (address, port, named) =>
        addresses.instead(address, port, isProxied && names.includes(named ?? '') ? named : undefined),
      handler: (command) => handlerInstead(command, directory, host),
      replaced: (before, after) => told(`${fromBytes(before)} -> ${fromBytes(after)}`),
    });
  };
  return {
    names,
    ownHost: (host, hosts) => {
      const text = textFor(host.name, hosts, () => undefined);
      const own = read(file, host.name, text);
      const minors = own.resources.flatMap(({ me }) => me?.volumes.map(({ minor }) => minor) ?? []);
      return {
        configuration: fromBytes(text),
        disks: disksIn(own, host.name, host.directory),
        firstMinor: minors.find((minor) => minor !== undefined) ?? 0,
      };
    },
    configuration: (hosts) => {
      const told = new Set<string>();
      // Each host has the disks in its own folder.
      textFor('HOST', hosts, (line) => told.add(line));
      for (const line of told) say(line);
      return fromBytes(textFor(names[0] ?? '', hosts, () => undefined));
    },
  };
}

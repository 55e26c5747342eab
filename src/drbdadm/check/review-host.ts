/** What `check` finds where a configuration meets machines: disks that two volumes share, ports that are not free. */
import { type Address, type Config, type Host, type Origin, type Resource } from '../../config/model';
import { canonicalHost } from '../../contract/host-address';
import { type Machine } from './this-machine';
import { type Diagnostic } from '../../language/diagnostic';

function finding(
  severity: 'error' | 'warning',
  id: string,
  origin: Origin,
  message: string,
  advice: string,
): Diagnostic {
  const word = severity === 'warning' ? 'Warning: ' : '';
  const text = `${origin.display}:${origin.line}: ${word}${message}`;
  const { file, line } = origin;
  return { id, severity, text, file, line, range: undefined, expected: [], suggestion: undefined, advice };
}

interface Use {
  readonly resource: string;
  readonly origin: Origin;
}

/** Two volumes on one disk of one host destroy each other's data; so do meta-data that lie on it. */
function sharedDisks(config: Config, machine: Machine): readonly Diagnostic[] {
  const found: Diagnostic[] = [];
  const uses = new Map<string, Use>();
  const volumes = config.resources.flatMap((resource) =>
    resource.hosts.flatMap((host) =>
      host.kind === 'stacked' ? [] : host.volumes.map((volume) => ({ resource, host, volume })),
    ),
  );
  const keyOf = (host: Host, resource: Resource, disk: string): string =>
    `${host.names[0] ?? ''} ${host === resource.me ? machine.realPath(disk) : disk}`;
  const complain = (what: string, host: Host, resource: Resource, origin: Origin, first: Use): void => {
    const other = first.resource === resource.name ? 'another volume of it' : `resource ${first.resource}`;
    const message =
      `resource ${resource.name} has ${what} on ${host.names[0] ?? ''},\n` +
      `\twhich ${other} has already in ${first.origin.display}:${first.origin.line}.`;
    found.push(
      finding('error', 'shared-disk', origin, message, 'the two volumes would overwrite each other'),
    );
  };
  for (const { resource, host, volume } of volumes) {
    const { disk, diskOrigin } = volume;
    if (disk === undefined || disk === 'none') continue;
    const key = keyOf(host, resource, disk);
    const origin = diskOrigin ?? host.origin;
    const first = uses.get(key);
    if (first === undefined) uses.set(key, { resource: resource.name, origin });
    else complain(`disk ${disk}`, host, resource, origin, first);
  }
  for (const { resource, host, volume } of volumes) {
    const { metaDisk, metaDiskOrigin } = volume;
    if (metaDisk === undefined || metaDisk === 'internal') continue;
    const first = uses.get(keyOf(host, resource, metaDisk));
    if (first !== undefined)
      complain(`meta-disk ${metaDisk}`, host, resource, metaDiskOrigin ?? host.origin, first);
  }
  return found;
}

interface Listening {
  readonly address: Address;
  readonly origin: Origin;
}

/** Where this host waits for its peers: each place once, as a mesh has the same one for all. */
function listensAt({ me, connections }: Resource): readonly Listening[] {
  if (me === undefined) return [];
  const places = new Map<string, Listening>();
  const add = (address: Address | undefined, origin: Origin): void => {
    if (address === undefined) return;
    const key = `${address.family} ${address.address} ${address.port}`;
    if (!places.has(key)) places.set(key, { address, origin });
  };
  for (const { paths } of connections)
    for (const { ends } of paths)
      for (const { host, address, origin } of ends)
        if (host === me) add(address, address === me.address ? me.origin : origin);
  if (places.size === 0) add(me.address, me.origin);
  return [...places.values()];
}

function reviewPort({ address, origin }: Listening, machine: Machine): readonly Diagnostic[] {
  if (address.family !== 'ipv4' && address.family !== 'ipv6') return [];
  const port = Number(address.port);
  const { from, to, reserved } = machine.outgoingPorts();
  const holder = machine.holderOf(canonicalHost(address.address), port);
  const found: Diagnostic[] = [];
  if (holder !== undefined)
    found.push(
      finding(
        'warning',
        'port-in-use',
        origin,
        `port ${port} of ${address.address} is held by ${holder}`,
        'choose another port on this host',
      ),
    );
  if (port >= from && port <= to && !reserved.includes(port))
    found.push(
      finding(
        'warning',
        'port-outgoing',
        origin,
        `port ${port} is in the range for outgoing connections (${from} to ${to}), so it may be taken when DRBD needs it`,
        `choose a port below ${from}, or reserve it: sysctl net.ipv4.ip_local_reserved_ports=${port}`,
      ),
    );
  return found;
}

export function reviewHost(config: Config, machine: Machine): readonly Diagnostic[] {
  const ports = config.resources
    .filter(({ ignore }) => !ignore)
    .flatMap(listensAt)
    .flatMap((place) => reviewPort(place, machine));
  return [...sharedDisks(config, machine), ...ports];
}

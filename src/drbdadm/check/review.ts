/** What a reviewer would say about a valid configuration. Ids are documented in drbdadm(8). */
import { type Config, type OptionList, type Origin, type Resource } from '../../config/model';
import { type Diagnostic } from '../../language/diagnostic';
import { reviewHost } from './review-host';
import { thisMachine } from './this-machine';

export function setting(
  options: OptionList,
  name: string,
): { readonly value: string; readonly origin: Origin } | undefined {
  return options.find((option) => option.name === name);
}

export function warning(id: string, origin: Origin, message: string, remedy?: string): Diagnostic {
  const advice = remedy === undefined ? '' : `; write '${remedy}'`;
  return {
    id,
    severity: 'warning',
    text: `${origin.display}:${origin.line}: Warning: ${message}${advice}`,
    file: origin.file,
    line: origin.line,
    range: undefined,
    expected: [],
    suggestion: undefined,
  };
}

export function error(id: string, origin: Origin, message: string): Diagnostic {
  return {
    ...warning(id, origin, message),
    severity: 'error',
    text: `${origin.display}:${origin.line}: ${message}`,
  };
}

function note(id: string, origin: Origin, message: string): Diagnostic {
  return { ...error(id, origin, `Note: ${message}`), severity: 'note' };
}

function diskfulHosts(resource: Resource): number {
  return resource.hosts.filter((host) =>
    host.volumes.some((volume) => volume.disk !== undefined && volume.disk !== 'none'),
  ).length;
}

function reviewQuorum(resource: Resource): readonly Diagnostic[] {
  const quorum = setting(resource.options.resource, 'quorum');
  if (quorum?.value !== 'majority' || resource.hosts.length !== 2) return [];
  const message = `resource ${resource.name} has quorum majority on two nodes: losing either stops I/O; add a diskless tiebreaker`;
  return [warning('quorum-without-tiebreaker', quorum.origin, message)];
}

/** Quorum counts hosts. With two disks no number of copies also lets one of them fail, so there it is a choice, and only a note. */
function reviewRedundancy(resource: Resource): readonly Diagnostic[] {
  const quorum = setting(resource.options.resource, 'quorum');
  const copies = setting(resource.options.resource, 'quorum-minimum-redundancy')?.value ?? 'off';
  if (quorum === undefined || quorum.value === 'off' || !/^(off|1)$/.test(copies)) return [];
  const disks = diskfulHosts(resource);
  if (disks === 2 && resource.hosts.length > 2) {
    const choice =
      "with two disks, writes have a single copy while one is missing, and are lost with that disk; 'quorum-minimum-redundancy 2;' prevents that, but stops I/O while either disk is missing";
    return [note('failed-disk-still-votes', quorum.origin, choice)];
  }
  if (disks < 3) return [];
  const message =
    'a host whose disk has failed still votes, so a write can complete on a single disk and be missing after a fail-over';
  return [warning('failed-disk-still-votes', quorum.origin, message, 'quorum-minimum-redundancy majority;')];
}

/** Where an error keeps connections from being made, the options that they would have got. */
export function netOptionsOf({ connections, options }: Resource): readonly OptionList[] {
  return connections.length === 0 ? [options.net] : connections.map(({ netOptions }) => netOptions);
}

function reviewConnection(resource: Resource, net: OptionList): readonly Diagnostic[] {
  const found: Diagnostic[] = [...reviewConditions(net)];
  const secret = setting(net, 'shared-secret');
  const digest = setting(net, 'cram-hmac-alg');
  if (secret !== undefined && secret.value.length < 16)
    found.push(
      warning(
        'weak-shared-secret',
        secret.origin,
        'a shared-secret of less than 16 characters is easily guessed',
      ),
    );
  if (secret !== undefined && digest === undefined)
    found.push(
      warning(
        'secret-without-digest',
        secret.origin,
        'without cram-hmac-alg, the shared-secret is not checked for a peer that cannot encrypt',
      ),
    );
  const primaries = setting(net, 'allow-two-primaries');
  const fencing = setting(net, 'fencing');
  if (primaries?.value === 'yes' && fencing?.value !== 'resource-and-stonith')
    found.push(
      warning(
        'two-primaries-without-fencing',
        primaries.origin,
        `two primaries in resource ${resource.name} without fencing end in split brain`,
        setting(net, 'protocol')?.value.toUpperCase() === 'A' ? undefined : 'fencing resource-and-stonith;',
      ),
    );
  return found;
}

function reviewFencing(resource: Resource): readonly Diagnostic[] {
  const fencing = setting(resource.options.net, 'fencing');
  if (fencing === undefined || fencing.value === 'dont-care') return [];
  if (setting(resource.options.handlers, 'fence-peer') !== undefined) return [];
  return [
    warning('fencing-without-handler', fencing.origin, `fencing ${fencing.value} needs a fence-peer handler`),
  ];
}

/** Options of a connection that do something only when another one is set so. */
const conditions: ReadonlyMap<string, { readonly on: string; readonly isSet: (value: string) => boolean }> =
  new Map([
    ['csums-after-crash-only', { on: 'csums-alg', isSet: (value) => value !== '' }],
    ['tls-keyring', { on: 'tls', isSet: (value) => value === 'yes' }],
    ['tls-privkey', { on: 'tls', isSet: (value) => value === 'yes' }],
    ['tls-certificate', { on: 'tls', isSet: (value) => value === 'yes' }],
    ['on-no-quorum', { on: 'quorum', isSet: (value) => value !== 'off' }],
    ['quorum-minimum-redundancy', { on: 'quorum', isSet: (value) => value !== 'off' }],
  ]);

function unreachable(origin: Origin, what: string, why: string): Diagnostic {
  return warning('unreachable-option', origin, `${what} has no effect: ${why}`);
}

function reviewConditions(options: OptionList): readonly Diagnostic[] {
  return options.flatMap((option) => {
    const condition = conditions.get(option.name);
    const value = condition === undefined ? undefined : setting(options, condition.on)?.value;
    if (condition === undefined || (value !== undefined && condition.isSet(value))) return [];
    return [
      unreachable(option.origin, option.name, `it does not apply with the present value of ${condition.on}`),
    ];
  });
}

/** What is read and handed to no command. */
function reviewUnused(resource: Resource): readonly Diagnostic[] {
  const ofHosts = resource.hosts.flatMap((host) =>
    host.options.map((option) =>
      unreachable(
        option.origin,
        option.name,
        'options in a host section are ignored; set it in the resource',
      ),
    ),
  );
  const tiebreakers = resource.volumes
    .filter((volume) => volume.tiebreaker !== undefined)
    .map((volume) =>
      unreachable(
        volume.deviceOrigin ?? resource.origin,
        'tiebreaker',
        'it applies only in the volume of a host section',
      ),
    );
  const diskless = resource.hosts.flatMap((host) =>
    host.volumes
      .filter((volume) => volume.disk === undefined || volume.disk === 'none')
      .flatMap((volume) => volume.diskOptions.filter((option) => !option.inherited))
      .map((option) =>
        unreachable(option.origin, option.name, `the volume has no disk on ${host.names.join(' ')}`),
      ),
  );
  return [...ofHosts, ...tiebreakers, ...diskless];
}

function reviewDisks(resource: Resource): readonly Diagnostic[] {
  if (diskfulHosts(resource) > 0 || resource.hosts.length === 0) return [];
  return [warning('no-disk', resource.origin, `resource ${resource.name} has no disk on any host`)];
}

/** Two hosts are connected by themselves. Each further one has to be named in a connection. */
function reviewLoneHosts(resource: Resource): readonly Diagnostic[] {
  const { hosts, connections, name } = resource;
  const connected = new Set(
    connections.flatMap(({ paths }) => paths.flatMap(({ ends }) => ends.map(({ host }) => host))),
  );
  // An end without a host has been reported as an error.
  if (hosts.length < 3 || connected.size === 0 || connected.has(undefined)) return [];
  return hosts
    .filter((host) => !connected.has(host))
    .map(({ names, origin }) =>
      warning(
        'host-without-connection',
        origin,
        `${names.join(' ')} has no connection in resource ${name}, so it gets no data; add it to connection-mesh`,
      ),
    );
}

function reviewEmptyIncludes({ resources, emptyIncludes }: Config): readonly Diagnostic[] {
  if (resources.length > 0) return [];
  return emptyIncludes.map(({ pattern, origin, others }) => {
    const there = others.length === 0 ? '' : ` (there: ${others.slice(0, 5).join(', ')})`;
    return warning(
      'no-resource',
      origin,
      `no resource is defined: include "${pattern}" matches no file${there}`,
    );
  });
}

/** Warnings in file order; each is given once, however many connections share its line. */
export function reviewConfiguration(config: Config, machine = thisMachine): readonly Diagnostic[] {
  const ofResources = config.resources.flatMap((resource) => [
    ...reviewDisks(resource),
    ...reviewLoneHosts(resource),
    ...reviewQuorum(resource),
    ...reviewRedundancy(resource),
    ...reviewFencing(resource),
    ...reviewUnused(resource),
    ...reviewConditions(resource.options.resource),
    ...netOptionsOf(resource).flatMap((net) => reviewConnection(resource, net)),
  ]);
  const all = [...reviewEmptyIncludes(config), ...reviewHost(config, machine), ...ofResources];
  const seen = new Set<string>();
  return all.filter((diagnostic) => {
    const key = `${diagnostic.id} ${diagnostic.text}`;
    const fresh = !seen.has(key);
    seen.add(key);
    return fresh;
  });
}

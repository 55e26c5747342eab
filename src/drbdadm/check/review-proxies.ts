/** What `proxy-up` refuses. Options and plugins are judged by the proxy's own code. */
import {
  type Address,
  type Connection,
  type Origin,
  type PathEnd,
  type Proxy,
  type Resource,
} from '../../config/model';
import { ProxyError } from '../../options/proxy/proxy-error';
import { Settings } from '../../options/proxy/settings';
import { type Diagnostic } from '../../language/diagnostic';
import { error } from './review';

const refused = (origin: Origin, why: string): Diagnostic =>
  error('refused-option', origin, `'proxy-up' refuses this: ${why}`);

function tried(origin: Origin, set: () => void): readonly Diagnostic[] {
  try {
    set();
    return [];
  } catch (failure) {
    if (!(failure instanceof ProxyError)) throw failure;
    return [refused(origin, failure.message)];
  }
}

function reviewSettings({ options, plugins }: Proxy): readonly Diagnostic[] {
  const settings = new Settings();
  return [
    ...options.flatMap(({ name, value, origin }) => tried(origin, () => settings.set(name, value))),
    ...plugins.flatMap(({ text, origin }) =>
      tried(origin, () => settings.setPlugin(settings.pluginCount, text.trim().split(/\s+/))),
    ),
  ];
}

const shown = ({ family, address, port }: Address): string =>
  family === 'ipv6' ? `[${address}]:${port}` : `${address}:${port}`;

function reviewFamilies(proxy: Proxy, own: PathEnd, far: PathEnd | undefined): readonly Diagnostic[] {
  const links = [[proxy.inside, own.address] as const, [proxy.outside, far?.proxy?.outside] as const];
  return links.flatMap(([from, to]) =>
    from === undefined || to === undefined || (from.family === 'ipv6') === (to.family === 'ipv6')
      ? []
      : [refused(proxy.origin, `${shown(from)} cannot connect to ${shown(to)}: one is IPv4, one IPv6.`)],
  );
}

function reviewConnection({ paths }: Connection): readonly Diagnostic[] {
  const [first, second] = paths;
  return (first?.ends ?? []).flatMap((end, index, ends) => {
    if (end.proxy === undefined) return [];
    return [
      ...reviewSettings(end.proxy),
      ...reviewFamilies(end.proxy, end, ends[1 - index]),
      ...(second === undefined ? [] : [refused(second.origin, 'a connection with a proxy has one path.')]),
    ];
  });
}

function reviewPorts(connections: readonly Connection[]): readonly Diagnostic[] {
  const taken = new Set<string>();
  const proxies = connections.flatMap(({ paths }) => paths[0]?.ends.flatMap((end) => end.proxy ?? []) ?? []);
  return proxies.flatMap(({ hostNames, inside, outside, origin }) => {
    const wanted = [inside, outside].flatMap((address) =>
      address === undefined ? [] : `${shown(address)} on ${hostNames.join(' ')}`,
    );
    const twice = wanted.find((place) => taken.has(place));
    for (const place of wanted) taken.add(place);
    return twice === undefined
      ? []
      : [refused(origin, `${twice} is used twice: each connection needs ports of its own.`)];
  });
}

export function reviewProxies(resources: readonly Resource[]): readonly Diagnostic[] {
  const connections = resources.flatMap((resource) => resource.connections);
  return [...connections.flatMap(reviewConnection), ...reviewPorts(connections)];
}

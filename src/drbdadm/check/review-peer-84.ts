/** What a peer with DRBD 8.4 cannot do, in a resource that was written for 8.4: one without node ids. */
import { type OptionList, type Resource } from '../../config/model';
import { type Diagnostic } from '../../language/diagnostic';
import { netOptionsOf, warning } from './review';

/** Options that need the peer's help, each with the value that asks for nothing. */
const NEEDS_DRBD_9: ReadonlyMap<string, { readonly harmless: string; readonly lacks: string }> = new Map([
  ['quorum', { harmless: 'off', lacks: 'has no quorum' }],
  ['tls', { harmless: 'no', lacks: 'has no TLS' }],
  ['load-balance-paths', { harmless: 'no', lacks: 'uses one path' }],
  ['transport', { harmless: 'tcp', lacks: 'has only TCP' }],
]);

function reviewOptions(resource: Resource, options: OptionList): readonly Diagnostic[] {
  return options.flatMap(({ name, value, origin }) => {
    const need = NEEDS_DRBD_9.get(name);
    if (need === undefined || value === need.harmless) return [];
    const message =
      `${name} ${value} needs DRBD 9 or udrbd on both hosts, because DRBD 8.4 ${need.lacks}, ` +
      `and resource ${resource.name} has no node ids, as if written for 8.4`;
    return [warning('needs-drbd-9-peer', origin, message)];
  });
}

export function reviewPeer84(resource: Resource): readonly Diagnostic[] {
  if (!resource.hosts.some((host) => host.nodeIdImplicit)) return [];
  return [resource.options.resource, ...netOptionsOf(resource)].flatMap((options) =>
    reviewOptions(resource, options),
  );
}

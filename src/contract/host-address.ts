/** Addresses of hosts: an IPv6 address can be written in many ways. */

const MAPPED = /^::ffff:([0-9a-f]{1,4}):([0-9a-f]{1,4})$/;

/** The notation that systems print, without the zone; what is no IPv6 address stays as it is. */
export function canonicalHost(host: string): string {
  if (!host.includes(':')) return host;
  const [address = ''] = host.split('%', 1);
  let canonical: string;
  try {
    canonical = new URL(`http://[${address}]/`).hostname.slice(1, -1);
  } catch {
    return host;
  }
  const mapped = MAPPED.exec(canonical);
  if (mapped === null) return canonical;
  const groups = mapped.slice(1).map((group) => Number.parseInt(group, 16));
  return groups.flatMap((group) => [group >> 8, group & 255]).join('.');
}

/** Whether both are the same host; a zone only tells by which interface it is reached. */
export const isSameHost = (one: string, other: string): boolean =>
  one === other || canonicalHost(one) === canonicalHost(other);

/** The address as it is shown and compared: canonical, with its zone. */
export function plainHost(host: string): string {
  const at = host.indexOf('%');
  const canonical = canonicalHost(host);
  // An IPv4 address in IPv6 notation stays one of that family.
  const text = host.includes(':') && !canonical.includes(':') ? `::ffff:${canonical}` : canonical;
  return at < 0 || canonical === host ? text : text + host.slice(at);
}

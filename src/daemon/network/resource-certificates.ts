/** What the certificates mean for a running resource. */
import { type ResourceFacts } from '../../contract/refusals';
import { ConnectionState } from '../../contract/states';
import { tlsFiles, usesCertificates } from '../../engine/connection/encrypt-streams';
import { type Host } from '../../engine/host';
import { type Connection } from '../../engine/model/objects';
import { ownCertificates, whyOutdated } from './certificate-dates';
import { whyNotEncrypted } from './peer-encryption';

const withTls = (host: Host, resource: string): Connection[] =>
  host.resources.get(resource)?.connections.filter(({ options }) => usesCertificates(options)) ?? [];

export const withCertificates = (host: Host, all: readonly ResourceFacts[]): ResourceFacts[] =>
  all.map((facts) => {
    const certificates = ownCertificates(withTls(host, facts.name).map(({ options }) => tlsFiles(options)));
    return certificates.length === 0 ? facts : { ...facts, certificates };
  });

/** Why the next daemon could not set up the resource's connections, or connect one that is up now. */
export function whyNoReconnect(host: Host, resource: string): string | undefined {
  for (const { name, options, now } of withTls(host, resource)) {
    const files = tlsFiles(options);
    const reason =
      whyNotEncrypted(files) ??
      (now.cstate === ConnectionState.Connected ? whyOutdated(files, name) : undefined);
    if (reason !== undefined) return `it could not connect to ${name} again: ${reason}`;
  }
  return undefined;
}

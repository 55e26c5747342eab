/** What the certificates mean for a running resource. */
import { type ResourceFacts } from '../../contract/refusals';
import { tlsFiles, usesCertificates } from '../../engine/connection/encrypt-streams';
import { type Host } from '../../engine/host';
import { type Connection } from '../../engine/model/objects';
import { ownCertificates } from './certificate-dates';

const withTls = (host: Host, resource: string): Connection[] =>
  host.resources.get(resource)?.connections.filter(({ options }) => usesCertificates(options)) ?? [];

export const withCertificates = (host: Host, all: readonly ResourceFacts[]): ResourceFacts[] =>
  all.map((facts) => {
    const certificates = ownCertificates(withTls(host, facts.name).map(({ options }) => tlsFiles(options)));
    return certificates.length === 0 ? facts : { ...facts, certificates };
  });

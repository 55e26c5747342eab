import { ConnectionState } from '../../contract/states';
import { tlsFiles, usesCertificates } from '../../engine/connection/encrypt-streams';
import { whyNoNewHandshake } from '../../engine/connection/secret-proof';
import { type Host } from '../../engine/host';
import { type Connection } from '../../engine/model/objects';
import { whyOutdated } from './certificate-dates';
import { whyNotEncrypted } from './peer-encryption';

function obstacleOf(connection: Connection): string | undefined {
  const { name, options, now } = connection;
  const files = usesCertificates(options) ? tlsFiles(options) : undefined;
  const unusable = files && whyNotEncrypted(files);
  if (unusable !== undefined || now.cstate !== ConnectionState.Connected) return unusable;
  return (files && whyOutdated(files, name)) ?? whyNoNewHandshake(connection);
}

/** Why the next daemon could not set up the resource's connections, or connect one that is up now. */
export function whyNoReconnect(host: Host, resource: string): string | undefined {
  for (const connection of host.resources.get(resource)?.connections ?? []) {
    const reason = obstacleOf(connection);
    if (reason !== undefined) return `it could not connect to ${connection.name} again: ${reason}`;
  }
  return undefined;
}

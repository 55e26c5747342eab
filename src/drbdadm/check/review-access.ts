/** Who can get at a resource whose configuration is valid: peers that nobody asks who they are, secrets that all can read. */
import fs from 'node:fs';
import path from 'node:path';
import { type Address, type Config, type Connection, type Origin, type Resource } from '../../config/model';
import { type Diagnostic } from '../../language/diagnostic';
import { error, setting, warning } from './review';

const isLoopback = ({ family, address }: Address): boolean =>
  family === 'ipv6' ? address.replace(/[[\]]/g, '') === '::1' : address.startsWith('127.');

const leavesHost = ({ paths }: Connection): boolean =>
  paths.some(({ ends }) => ends.some(({ address }) => address !== undefined && !isLoopback(address)));

/** Once a resource, however many connections it has. */
function reviewPeers(resource: Resource): readonly Diagnostic[] {
  const open = resource.connections.find(
    (connection) =>
      leavesHost(connection) &&
      !connection.netOptions.some(
        ({ name, value }) =>
          name === 'cram-hmac-alg' || name === 'shared-secret' || (name === 'tls' && value === 'yes'),
      ),
  );
  if (open === undefined) return [];
  const message = `resource ${resource.name} does not authenticate its peers: anyone who can use a peer's address is accepted`;
  return [
    warning(
      'no-authentication',
      resource.origin,
      message,
      'net { cram-hmac-alg sha256; shared-secret "..."; }',
    ),
  ];
}

function reviewDigests(resource: Resource): readonly Diagnostic[] {
  return resource.connections.flatMap(({ netOptions }) => {
    const digest = setting(netOptions, 'cram-hmac-alg');
    if (digest === undefined || setting(netOptions, 'shared-secret') !== undefined) return [];
    const message = 'cram-hmac-alg without a shared-secret accepts every peer that has no secret either';
    return [warning('digest-without-secret', digest.origin, message)];
  });
}

const tlsFiles = ['tls-keyring', 'tls-certificate', 'tls-privkey'];

function reviewTls(resource: Resource): readonly Diagnostic[] {
  return resource.connections.flatMap(({ netOptions }) => {
    const tls = setting(netOptions, 'tls');
    if (tls?.value !== 'yes') return [];
    const missing = tlsFiles.filter((name) => setting(netOptions, name) === undefined);
    if (missing.length === 0) return [];
    const hasNoFile = missing.length === tlsFiles.length;
    if (hasNoFile && setting(netOptions, 'shared-secret') !== undefined) return [];
    const needed = `${hasNoFile ? 'a shared-secret, or ' : ''}${missing.join(' and ')}`;
    return [error('tls-without-keys', tls.origin, `tls yes is refused without ${needed}`)];
  });
}

/** Whether every user can read a file: folders above may keep them out. */
function isPublic(file: string): boolean {
  try {
    const name = fs.realpathSync(file);
    if (!fs.statSync(name).isFile() || (fs.statSync(name).mode & 0o004) === 0) return false;
    for (let folder = path.dirname(name); folder !== '/'; folder = path.dirname(folder))
      if ((fs.statSync(folder).mode & 0o001) === 0) return false;
    return true;
  } catch {
    // Standard input, or a file that is gone.
    return false;
  }
}

/** Once a file. */
function reviewFiles(config: Config): readonly Diagnostic[] {
  const places = new Map<string, Origin>();
  for (const { connections } of config.resources)
    for (const { netOptions } of connections) {
      const origin = setting(netOptions, 'shared-secret')?.origin;
      if (origin !== undefined && !places.has(origin.file)) places.set(origin.file, origin);
    }
  return [...places.values()]
    .filter(({ file }) => isPublic(file))
    .map((origin) =>
      warning('readable-secret', origin, `every user can read the secret in ${origin.file}: chmod o-r`),
    );
}

export function reviewAccess(config: Config): readonly Diagnostic[] {
  return [
    ...config.resources.flatMap((resource) => [
      ...reviewPeers(resource),
      ...reviewDigests(resource),
      ...reviewTls(resource),
    ]),
    ...reviewFiles(config),
  ];
}

/** An authority for one resource and a certificate for each of its nodes, made by openssl(1); by the suffix of each file. */
import { generateKeyPairSync } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { runNow } from '../../program/run-to-end';
import { errorText } from '../../program/system-error';
import { besides, type Cluster } from '../cluster';
import { readIfThere } from '../join/put-file';
import { SetupError } from '../../command/setup-error';

/** Not matched by `NAME.*`: no node needs the key of the authority. */
export const AUTHORITY_KEY = '-ca.key';
export const AUTHORITY = '.ca.pem';
/** Since 1970, so that a node whose clock has lost the time still connects. Only `openssl ca` can backdate in all versions. */
const SIGN =
  'ca -batch -notext -config config -in request -days 7300 -startdate 700101000000Z -rand_serial -outdir .';

const extensions = (host: string): string => `[req]
distinguished_name = name
[name]
[ca]
default_ca = signer
[signer]
database = issued
serial = serial
default_md = sha256
policy = policy
[policy]
organizationName = optional
commonName = supplied
[authority]
basicConstraints = critical, CA:true
keyUsage = critical, keyCertSign
subjectKeyIdentifier = hash
[node]
basicConstraints = critical, CA:false
keyUsage = critical, digitalSignature
extendedKeyUsage = serverAuth, clientAuth
subjectAltName = DNS:${host}
`;

const newKey = (): string =>
  generateKeyPairSync('ec', { namedCurve: 'P-256' })
    .privateKey.export({ type: 'pkcs8', format: 'pem' })
    .toString();

/** Runs in `folder`, with these files written there first. */
function openssl(folder: string, files: Record<string, string>, command: string): string {
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(path.join(folder, name), text);
  const { exitCode, stdout, stderr, error } = runNow(['openssl', ...command.split(' ')], { cwd: folder });
  if (error !== undefined) throw new SetupError(`--tls needs the program openssl: ${errorText(error)}`);
  if (exitCode !== 0) throw new SetupError(`'openssl ${command}' failed:\n${stderr.trim()}`);
  return stdout;
}

/** A certificate for the key among `files`. */
function signed(
  folder: string,
  files: Record<string, string>,
  host: string,
  subject: string,
  how: string,
): string {
  const config = extensions(host);
  const request = openssl(folder, { ...files, config }, `req -new -config config -key key -subj ${subject}`);
  return openssl(folder, { request, issued: '' }, `${SIGN} ${how}`);
}

function authorityBesides(file: string, suffix: string): string {
  const name = besides(file, suffix);
  const content = readIfThere(name);
  if (content !== undefined) return content.toString();
  throw new SetupError(
    `there is no ${name}. Certificates need the authority that 'udrbd init' wrote next to the first file; --new-certificates makes another.`,
  );
}

/** `former`: the resource file next to which the authority lies, if there is one already. */
export function certificates(cluster: Cluster, former: string | undefined): Record<string, string> {
  using folder = fs.mkdtempDisposableSync(path.join(os.tmpdir(), 'udrbd-tls-'));
  const authorityKey = former === undefined ? newKey() : authorityBesides(former, AUTHORITY_KEY);
  const authority =
    former === undefined
      ? signed(
          folder.path,
          { key: authorityKey },
          'none',
          `/O=udrbd/CN=${cluster.name}`,
          '-selfsign -keyfile key -extensions authority',
        )
      : authorityBesides(former, AUTHORITY);
  const files: Record<string, string> = { [AUTHORITY]: authority, [AUTHORITY_KEY]: authorityKey };
  for (const { name } of cluster.nodes) {
    const key = newKey();
    files[`.node-${name}.key`] = key;
    const how = '-cert authority -keyfile authorityKey -extensions node';
    files[`.node-${name}.pem`] = signed(
      folder.path,
      { key, authority, authorityKey },
      name,
      `/CN=${name.slice(0, 64)}`,
      how,
    );
  }
  return files;
}

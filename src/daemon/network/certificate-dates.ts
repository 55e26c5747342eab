/** When the certificates of a resource with `tls yes` are valid. An open connection outlasts them, and the next one fails. */
import { X509Certificate } from 'node:crypto';
import fs from 'node:fs/promises';
import { type CertificateFacts } from '../../contract/refusals';
import { type KeyFiles } from '../../engine/ports';

type Files = Pick<KeyFiles, 'authorities' | 'certificate'>;
type Dates = Omit<CertificateFacts, 'file'>;
interface Known {
  readonly files: Files;
  own: readonly CertificateFacts[];
  /** By name: of the certificate that each peer has shown last. */
  readonly peers: Map<string, Dates>;
}

/** Milliseconds after which a renewal shows. */
const LOOK_AGAIN = 10_000;

const known = new Map<string, Known>();
const keyOf = ({ authorities, certificate }: Files): string => `${authorities}\0${certificate}`;

const datesOf = ({ validFromDate, validToDate }: X509Certificate): Dates => ({
  from: validFromDate.getTime(),
  until: validToDate.getTime(),
});
const certificatesIn = (pem: Buffer): X509Certificate[] =>
  (pem.toString('latin1').match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? []).map(
    (text) => new X509Certificate(text),
  );

/** Of the authorities only the one counts that has signed; of several versions of it, the latest. */
function factsOf(files: Files, pems: Readonly<Record<keyof Files, Buffer>>): CertificateFacts[] {
  try {
    const chain = certificatesIn(pems.certificate);
    const issuer = certificatesIn(pems.authorities)
      .filter((authority) => chain.at(-1)?.checkIssued(authority))
      .map((authority) => ({ file: files.authorities, ...datesOf(authority) }))
      .sort((one, other) => other.until - one.until);
    return [...chain.map((one) => ({ file: files.certificate, ...datesOf(one) })), ...issuer.slice(0, 1)];
  } catch {
    // The handshake says what is wrong with them.
    return [];
  }
}

/** In threads, one file at a time, since their file system may hang. */
async function lookAgain(): Promise<void> {
  for (const [key, entry] of known) {
    const { authorities, certificate } = entry.files;
    const read = async () => ({
      authorities: await fs.readFile(authorities),
      certificate: await fs.readFile(certificate),
    });
    entry.own = await read().then(
      (pems) => factsOf(entry.files, pems),
      () => known.get(key)?.own ?? [],
    );
  }
  lookLater();
}
const lookLater = (): void => void setTimeout(() => void lookAgain(), LOOK_AGAIN).unref();

/** Whenever the files have been read. */
export function noteOwnCertificates(files: Files, pems: Readonly<Record<keyof Files, Buffer>>): void {
  if (known.size === 0) lookLater();
  const entry = known.get(keyOf(files)) ?? { files, own: [], peers: new Map<string, Dates>() };
  entry.own = factsOf(files, pems);
  known.set(keyOf(files), entry);
}
export function notePeerCertificate(files: Files, peerName: string, der: Uint8Array): void {
  known.get(keyOf(files))?.peers.set(peerName, datesOf(new X509Certificate(der)));
}

export function ownCertificates(all: readonly Files[]): CertificateFacts[] {
  const facts = all.flatMap((files) => known.get(keyOf(files))?.own ?? []);
  return [...new Map(facts.map((one) => [`${one.file} ${one.until}`, one])).values()];
}

const whyInvalid = ({ from, until }: Dates): string | undefined =>
  Date.now() > until
    ? 'has expired'
    : Date.now() < from
      ? "is not valid yet by this host's clock"
      : undefined;

/** Why the connection to that peer could not be made again. */
export function whyOutdated(files: Files, peerName: string): string | undefined {
  const { own = [], peers } = known.get(keyOf(files)) ?? {};
  for (const one of own)
    if (whyInvalid(one)) return `the certificate in ${one.file} ${whyInvalid(one)}. Renew it first`;
  const peer = peers?.get(peerName);
  const why = peer && whyInvalid(peer);
  return (
    why &&
    `the certificate that ${peerName} has shown ${why}. Renew it there, then disconnect and connect ${peerName}`
  );
}

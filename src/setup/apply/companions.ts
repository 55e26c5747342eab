/** The files that go to each node with the resource file: certificates, and those of the cluster manager. */
import crypto from 'node:crypto';
import { besides, type Cluster } from '../cluster';
import { hasHistory } from '../file-history';
import { AUTHORITY, certificates } from '../init/certificates';
import { managerFiles } from '../init/manager-files';
import { readIfThere } from '../join/put-file';
import { asVersion } from '../manager-history';
import { type Look } from './node-messages';

type Files = Readonly<Record<string, string>>;

export interface EditedFile {
  readonly file: string;
  readonly suffix: string;
  readonly read: string;
  readonly text: string;
}

export interface Companions {
  /** A node gets no other node's key, and an authority only with its certificate. */
  readonly of: (node: string) => Files;
  /** While certificates are replaced, every node trusts the old authority and the new. Undefined if they are the same. */
  readonly allAuthorities: string | undefined;
  /** The certificates were made by this run. */
  readonly areIssued: boolean;
  /** The manager's files that have hand edits: as they were read, and the version that is made of each. */
  readonly edited: readonly EditedFile[];
}

const suffixesOf = (node: string): string[] => [AUTHORITY, `.node-${node}.pem`, `.node-${node}.key`];
const certificatesIn = (text = ''): string[] => text.match(/-----BEGIN [^]*?-----END .*/g) ?? [];

function parsed(text: string | undefined): crypto.X509Certificate[] {
  try {
    return certificatesIn(text).map((one) => new crypto.X509Certificate(one));
  } catch {
    return [];
  }
}

/** A reinstalled node has no certificate, and one that was off may have a stale one. An authority of the user's is left alone. */
function needsNewCertificates({ name }: Cluster, looks: readonly Look[]): boolean {
  const trusted = looks.map(({ authority }) => parsed(authority)).filter(({ length }) => length > 0);
  const isOfInit = trusted.flat().every(({ subject }) => subject === `O=udrbd\nCN=${name}`);
  const isAccepted = ({ certificate }: Look): boolean =>
    trusted.every((authorities) =>
      authorities.some(({ publicKey }) => parsed(certificate)[0]?.verify(publicKey)),
    );
  return trusted.length > 0 && isOfInit && !looks.every(isAccepted);
}

/** `looks`: of the nodes of the file that take part. */
export function companionsOf(file: string, cluster: Cluster, looks: ReadonlyMap<string, Look>): Companions {
  const read = (suffixes: readonly string[]): Files =>
    Object.fromEntries(
      suffixes.flatMap((suffix) => {
        const content = file === '-' ? undefined : readIfThere(besides(file, suffix));
        return content === undefined ? [] : [[suffix, content.toString()]];
      }),
    );
  const [nodes, generated] = [[...looks.keys()], managerFiles(cluster)];
  const versions = Object.entries(read(Object.keys(generated))).map(([suffix, text]) => ({
    suffix,
    file: besides(file, suffix),
    read: text,
    text: hasHistory(text) ? asVersion(text) : text,
  }));
  const ofManager = Object.fromEntries(versions.map(({ suffix, text }) => [suffix, text]));
  const written = cluster.tls === undefined ? {} : read(nodes.flatMap(suffixesOf));
  const has = (files: Files, node: string): boolean => suffixesOf(node).every((suffix) => suffix in files);
  const areAllWritten = nodes.every((node) => has(written, node));
  const areIssued = !areAllWritten && needsNewCertificates(cluster, [...looks.values()]);
  const keys = areIssued ? certificates(cluster, undefined) : written;
  const fresh = nodes.some((node) => has(keys, node)) ? keys[AUTHORITY] : undefined;
  const authorities = new Set(
    [fresh, ...[...looks.values()].map((one) => one.authority)].flatMap((one) => certificatesIn(one)),
  );
  const isNewOn = (node: string): boolean => looks.get(node)?.resources.includes(cluster.name) === false;
  return {
    of: (node) => ({
      // A tiebreaker keeps no files of drbd-reactor, and neither did earlier releases keep the mount unit.
      ...(isNewOn(node) && !nodes.every(isNewOn) && generated),
      ...ofManager,
      ...(has(keys, node) &&
        Object.fromEntries(suffixesOf(node).map((suffix) => [suffix, keys[suffix] ?? '']))),
    }),
    allAuthorities:
      fresh === undefined || authorities.size < 2 ? undefined : `${[...authorities].join('\n')}\n`,
    areIssued,
    edited: versions.filter((one) => one.text !== one.read),
  };
}

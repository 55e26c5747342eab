/**
 * Which versions a resource file was made from. One comment lists them as REVISION:FINGERPRINT, the file itself first.
 * Earlier releases skip that comment, and their files have none: these are known by their checksum.
 */
import { type Cluster } from './cluster';
import { withPlainSpaces } from '../config/file-of-init';
import {
  checksumOf,
  isEdited,
  isFromInit,
  noteLines,
  shortHash,
  statedChecksum,
  tokensOf,
} from './join-notes';
import { type ClusterFile } from './read-cluster';

const HISTORY = /^[ \t]*#[ \t]*udrbd-history:(.*)$/m;
const NOTE_OR_HISTORY = /^[ \t]*#[ \t]*udrbd(-history)?:/;
const SEAL = /^#\s*udrbd(-history:|:\s*checksum)/;
/** Versions that a file remembers. A node that has missed more is judged by its revision. */
export const REMEMBERED = 24;

/** Comments count, unlike for the checksum; blanks, encodings and line ends do not. */
const fingerprintOf = (text: string): string =>
  shortHash(
    tokensOf(withPlainSpaces(text))
      .filter((token) => !SEAL.test(token))
      .map((token) => (token.startsWith('#') ? token.replace(/\s+/g, '') : token)),
  );

const versionOf = ({ cluster, text }: ClusterFile): string => `${cluster.revision}:${fingerprintOf(text)}`;
export const historyOf = (text: string): string[] =>
  HISTORY.exec(withPlainSpaces(text))?.[1]?.match(/\d+:\w+/g) ?? [];

export const isHistory = (line: string): boolean => HISTORY.test(withPlainSpaces(line));
export const hasHistory = (text: string): boolean => historyOf(text).length > 0;
export const isSameVersion = (one: string, other: string): boolean =>
  fingerprintOf(one) === fingerprintOf(other);

/** Since `init` or `apply` has written it. */
export const isHandEdited = (file: ClusterFile): boolean =>
  hasHistory(file.text) ? historyOf(file.text)[0] !== versionOf(file) : isEdited(file.text);

/** The file itself, and all that it was made from; the latest first. */
function lineageOf(file: ClusterFile): string[] {
  const { cluster, text } = file;
  const checksums = [checksumOf(text), statedChecksum(text) ?? checksumOf(text)];
  const earlier = hasHistory(text) ? historyOf(text) : checksums.map((sum) => `${cluster.revision}:${sum}`);
  return [...new Set([versionOf(file), ...earlier])];
}

/** True if `file` may replace `other` without losing a change. */
export function isMadeFrom(file: ClusterFile, other: ClusterFile): boolean {
  const lineage = lineageOf(file);
  const { revision, nodes } = other.cluster;
  if (lineage.includes(versionOf(other))) return true;
  if (!isFromInit(other.text)) return revision <= file.cluster.revision;
  if (!hasHistory(other.text) && lineage.includes(`${revision}:${checksumOf(other.text)}`)) return true;
  const known = [...file.cluster.nodes, ...file.cluster.removed];
  return (
    lineage.every((version) => parseInt(version, 10) > revision) &&
    !isHandEdited(other) &&
    nodes.every(({ id, name }) => known.some((node) => node.id === id && node.name === name))
  );
}

/** Two edits of one version: nothing tells which is the later. */
export const areEditsOfOneVersion = (one: ClusterFile, other: ClusterFile): boolean =>
  isHandEdited(one) && isHandEdited(other) && statedChecksum(one.text) === statedChecksum(other.text);

/** `text` with the notes of `cluster` in place of its own, and with a checksum and a history. */
export function sealed(text: string, cluster: Cluster, former?: ClusterFile): string {
  const lines = text.split(/\r?\n/);
  const isNote = (line: string): boolean => NOTE_OR_HISTORY.test(withPlainSpaces(line));
  const at = Math.max(0, lines.findIndex(isNote));
  const withSeal = (...seal: readonly string[]): string =>
    lines
      .filter((line) => !isNote(line))
      .toSpliced(at, 0, ...noteLines(cluster), ...seal)
      .join('\n');
  const open = withSeal();
  const history = [versionOf({ cluster, text: open }), ...(former === undefined ? [] : lineageOf(former))];
  return withSeal(
    `# udrbd: checksum ${checksumOf(open)}`,
    `# udrbd-history: ${history.slice(0, REMEMBERED).join(' ')}`,
  );
}

/** A file that was edited by hand becomes the next revision, so that later files can say that they have the edit. */
export function asRevision(file: ClusterFile): ClusterFile {
  if (!isHandEdited(file)) return file;
  const cluster = { ...file.cluster, revision: file.cluster.revision + 1 };
  return { cluster, text: sealed(file.text, cluster, file) };
}

/**
 * Which versions a file of the cluster manager was made from: its first line lists them as NUMBER:FINGERPRINT, the file
 * itself first. These files are edited and copied apart from the resource file, so each has a history of its own.
 */
import { historyOf, isHistory, REMEMBERED } from './file-history';
import { withPlainSpaces } from '../config/file-of-init';
import { shortHash } from './join-notes';

export const withoutHistory = (text: string): string =>
  text
    .replace(/^\uFEFF/, '')
    .split('\n')
    .filter((line) => !isHistory(line))
    .join('\n');

/** Comments count; the width of blanks and line ends do not. */
const fingerprintOf = (text: string): string =>
  shortHash(withPlainSpaces(withoutHistory(text)).trim().split(/\s+/));

export const saysTheSame = (one: string | Buffer, other: string | Buffer): boolean =>
  fingerprintOf(one.toString()) === fingerprintOf(other.toString());

/** The file itself, and all that it was made from; the latest first. */
function lineageOf(text: string): string[] {
  const [history, fingerprint] = [historyOf(text), fingerprintOf(text)];
  const [last = '0'] = history;
  return last.endsWith(`:${fingerprint}`)
    ? history
    : [`${parseInt(last, 10) + 1}:${fingerprint}`, ...history];
}

/** A file that was edited becomes the next version, so that later files can say that they have the edit. */
export function asVersion(text: string): string {
  const lineage = lineageOf(text);
  if (lineage[0] === historyOf(text)[0]) return text;
  return `# udrbd-history: ${lineage.slice(0, REMEMBERED).join(' ')}\n${withoutHistory(text)}`;
}

/** True if `text` may replace `other` without losing a change. Files of earlier releases have no history to go by. */
export function comesAfter(text: string, other: string): boolean {
  const [lineage, [version = '']] = [lineageOf(text), lineageOf(other)];
  return (
    historyOf(other).length === 0 ||
    lineage.includes(version) ||
    lineage.every((one) => parseInt(one, 10) > parseInt(version, 10))
  );
}

export const haveOneOrigin = (one: string, other: string): boolean =>
  historyOf(one)[0] === historyOf(other)[0] && [one, other].every((text) => asVersion(text) !== text);

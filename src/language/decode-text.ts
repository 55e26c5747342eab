/**
 * Configuration files as editors, browsers and word processors leave them, turned into what the language knows: bytes of
 * ASCII or UTF-8 with `\n` at the end of a line. Texts have one character a byte, before and after.
 */
import { fromBytes, toBytes } from './characters';

/** Only a byte order mark makes a file UTF-16. All other bytes pass unchanged, as in the real drbdadm. */
function withoutMark(bytes: string): string {
  if (bytes.startsWith('\xef\xbb\xbf')) return bytes.slice(3);
  const encoding = { '\xff\xfe': 'utf-16le', '\xfe\xff': 'utf-16be' }[bytes.slice(0, 2)];
  return encoding ? toBytes(new TextDecoder(encoding).decode(Buffer.from(bytes, 'latin1'))) : bytes;
}

function withLineFeeds(text: string): string {
  const ended = text.endsWith('\x1a') ? text.slice(0, -1) : text;
  return ended.includes('\r') && !ended.includes('\n') ? ended.replaceAll('\r', '\n') : ended;
}

const utf8 = (code: number): string => toBytes(String.fromCharCode(code));

function codes(...ranges: readonly (readonly [number, number])[]): readonly number[] {
  return ranges.flatMap(([first, last]) => Array.from({ length: last - first + 1 }, (_, at) => first + at));
}

const spaces = [0xa0, 0x1680, 0x202f, 0x205f, 0x3000, ...codes([0x2000, 0x200a])];
const invisible = [0xad, 0xfeff, ...codes([0x200b, 0x200f], [0x202a, 0x202e], [0x2060, 0x2069])];
const lineEnds = [0x85, 0x2028, 0x2029];
const wide = [...'{};:'].map((char): [string, string] => [utf8(char.charCodeAt(0) + 0xfee0), char]);

const quotes = [...codes([0x201c, 0x201f]), 0x2033, 0xff02].map(utf8).join('|');
const dashes = [...codes([0x2010, 0x2015]), 0x2212].map(utf8).join('|');
const others = new Map([
  ...spaces.map((code): [string, string] => [utf8(code), ' ']),
  ...invisible.map((code): [string, string] => [utf8(code), '']),
  ...lineEnds.map((code): [string, string] => [utf8(code), '\n']),
  ...wide,
]);

const hasForeignBytes = (text: string): boolean => /[\x80-\xff]/.test(text) && fromBytes(text) === text;

/** What a typographic quote opens ends at the next quote of any form. */
function plainQuotes(quoted: string, quote: RegExp): string {
  return `"${quoted.replace(quote, '').replace(quote, '')}"`;
}

/**
 * UTF-8's typography outside of comments and "quoted text", where it can mean one thing only. A dash in a path stays, for files can
 * have such names: the parser complains about it.
 */
function withoutTypography(text: string): string {
  if (!/[\x80-\xff]/.test(text)) return text;
  const other = [...others.keys()].join('|');
  if (!new RegExp(`${quotes}|${dashes}|${other}`).test(text)) return text;
  const word = `(?:[\\w./-]|${dashes})+`;
  const plain = String.raw`"(?:\\.|[^"\\\n])*"`;
  const typographic = `(?:${quotes})(?:(?!${quotes})[^"\\n])*(?:${quotes}|")|"(?:(?!${quotes})[^"\\n])*(?:${quotes})`;
  const pieces = new RegExp(`(#[^\\n]*|${plain})|(${typographic})|(${word})|${other}`, 'g');
  const quote = new RegExp(`^(?:${quotes}|")|(?:${quotes}|")$`);
  const dash = new RegExp(dashes, 'g');
  return text.replace(pieces, (piece, kept?: string, quoted?: string, words?: string) => {
    if (kept !== undefined) return kept;
    if (quoted !== undefined) return plainQuotes(quoted, quote);
    if (words !== undefined) return words.includes('/') ? words : words.replace(dash, '-');
    return others.get(piece) ?? piece;
  });
}

/** The text of a configuration file from its bytes. */
export function decodeText(bytes: string): string {
  return withoutTypography(withLineFeeds(withoutMark(bytes)));
}

/**
 * The line of quoted text that is in an eight-bit encoding, of which nobody knows which: it is taken byte by byte, and means
 * something else on a host where the same file is UTF-8.
 */
export function foreignLine(text: string): number | undefined {
  if (!hasForeignBytes(text)) return undefined;
  const lines = text.split('\n');
  const at = lines.findIndex((line) => /^[^#]*"[^"]*[\x80-\xff]/.test(line) && hasForeignBytes(line));
  return at < 0 ? undefined : at + 1;
}

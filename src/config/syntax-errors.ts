import { characterAt, firstBytes, toBytes } from '../language/characters';
import { withoutSecrets } from '../language/masked-secrets';
import {
  Else,
  textOf,
  tokenNumber,
  QuotedTooLong,
  type Token,
  Unterminated,
  WordTooLong,
} from '../language/tokens';
import { type ErrorNode } from '../language/tree';
import { nearestWord } from './nearest-word';
import { type Reading, lineOrigin } from './reading';
import { wordTypes } from '../language/tokens';

const SHOWN_LENGTH = 20;

/** Token text as messages show it: 20 characters and dots. */
export function shortText(text: string): string {
  return text.length > SHOWN_LENGTH ? `${firstBytes(text, SHOWN_LENGTH)}...` : text;
}

function stringProblem(token: Token): string | undefined {
  const start = `>>>${firstBytes(token.image, SHOWN_LENGTH)}...<<<`;
  switch (token.tokenType) {
    case WordTooLong:
      return `Token too long ${start}`;
    case QuotedTooLong:
      return `Double quoted string too long ${start}`;
    case Unterminated:
      return `Unterminated double quoted string\n  we don't allow embedded newlines\n  ${start}`;
    default:
      return undefined;
  }
}

/** `'EXPECTED' expected, but got 'TOKEN'` (config-language.md 2.4). */
export function expectedText(expected: string, token: Token, form: 'A' | 'B'): string {
  const number = form === 'B' ? ` (TK ${tokenNumber(token)})` : '';
  return `Parse error: '${expected}' expected,\n\tbut got '${shortText(textOf(token))}'${number}`;
}

const tokenWords: ReadonlyMap<string, string> = new Map([
  ['TK_STRING', 'a word'],
  ['TK_INTEGER', 'a number'],
  ['TK_IPADDR', 'an IPv4 address'],
  ['TK_IPADDR6', 'an IPv6 address'],
  ['TK_KMODVERS', 'a version N.N.N'],
  ['TK_DISK', 'disk'],
  ['TK_ON', 'on'],
  ['TK_COMMON', 'common'],
]);

/** The words of an EXPECTED text, for people. */
export function expectedWords(expected: string): readonly string[] {
  if (!expected.includes(' ') || expected.startsWith('an ')) return [tokenWords.get(expected) ?? expected];
  return expected
    .split('|')
    .map((word) => word.trim().replace(/^'(.+)'$/, '$1'))
    .map((word) => tokenWords.get(word) ?? word);
}

/** The scanner takes bytes; half a character would spoil the message. */
function wholeCharacter(token: Token, text: string): Token {
  if (token.tokenType !== Else) return token;
  return { ...token, image: toBytes(characterAt(text, token.startOffset)) };
}

/** Secrets are what is quoted most, and where a quotation mark is forgotten. */
function withoutSecret(token: Token, text: string): Token {
  const { startOffset, image } = token;
  const shown = withoutSecrets(text, startOffset, startOffset + image.length);
  return shown.includes('*') && shown.length === image.length ? { ...token, image: shown } : token;
}

/** Reports a syntax error and stops, as the real tool does. */
export function reportSyntaxError(reading: Reading, node: ErrorNode): void {
  // A plugin list without its last semicolon is reported where its section begins.
  const origin = lineOrigin(reading, node.form === 'text' ? reading.statement : node.line);
  const place = `${origin.display}:${origin.line}: `;
  const wantsString = node.expected === 'TK_STRING' || node.expected === 'TK_STRING | {';
  const problem = wantsString ? stringProblem(withoutSecret(node.token, reading.source.text)) : undefined;
  if (problem !== undefined || node.form === 'text') {
    reading.report.fatal('syntax', origin, place + (problem ?? node.expected), { token: node.token });
    return;
  }
  const expected = expectedWords(node.expected);
  const token = withoutSecret(wholeCharacter(node.token, reading.source.text), reading.source.text);
  // Only the brace that the real tool does without is expected alone.
  const id = node.expected === '}' ? 'cut-off' : 'syntax';
  reading.report.fatal(id, origin, place + expectedText(node.expected, token, node.form), {
    token,
    expected,
    // The list of what is expected is the real tool's, which leaves keywords out.
    suggestion: nearestWord(textOf(token), expected) ?? nearestKeyword(textOf(token)),
  });
}

/** Only where the two differ by a dash, or a word runs into the next: names and paths resemble keywords by chance. */
function nearestKeyword(word: string): string | undefined {
  if (wordTypes.has(word)) return undefined;
  const keywords = [...wordTypes.keys()]
    .filter((keyword) => keyword.length > 3)
    .sort((a, b) => b.length - a.length);
  const bare = word.replaceAll('-', '');
  return keywords.find((keyword) => bare.startsWith(keyword.replaceAll('-', '')));
}

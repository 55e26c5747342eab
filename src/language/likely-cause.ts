import { characterAt, toBytes } from './characters';
import { scan } from './scanner';
import { Else, LBrace, lineOf, RBrace, Semicolon, type Token, Unterminated } from './tokens';

interface OpenSection {
  readonly open: Token;
  /** `resource r0 {`: where it begins, and how it reads. */
  readonly head: Token;
  readonly words: string;
  readonly indentation: number;
}

interface Unclosed extends OpenSection {
  /** Offset from which on everything reads as if it stood one section too deep. */
  readonly until: number;
}

const MOST_WORDS = 4;

/** Columns in front of a token; undefined if something else precedes it in its line. */
function indentationOf(text: string, token: Token): number | undefined {
  const start = text.lastIndexOf('\n', token.startOffset - 1) + 1;
  const before = text.slice(start, token.startOffset);
  return /^\s*$/.test(before) ? before.replace(/\t/g, '        ').length : undefined;
}

function openSection(text: string, tokens: readonly Token[], at: number): OpenSection {
  let first = at;
  const ends = [LBrace, RBrace, Semicolon];
  while (first > 0 && !ends.some((type) => type === tokens[first - 1]?.tokenType)) first--;
  const words = tokens.slice(first, Math.min(at, first + MOST_WORDS)).map(({ image }) => image);
  const open = tokens[at] as Token;
  const head = tokens[first] ?? open;
  return { open, head, words: [...words, '{'].join(' '), indentation: indentationOf(text, head) ?? -1 };
}

/**
 * The section whose closing brace is missing: one that a less indented brace seems to close, else the innermost that is
 * open at the end.
 */
function findUnclosed(text: string, tokens: readonly Token[]): Unclosed | undefined {
  const stack: OpenSection[] = [];
  for (const [at, token] of tokens.entries()) {
    if (token.tokenType === LBrace) stack.push(openSection(text, tokens, at));
    if (token.tokenType !== RBrace) continue;
    const section = stack.pop();
    const indentation = indentationOf(text, token);
    if (section !== undefined && indentation !== undefined && indentation < section.indentation)
      return { ...section, until: token.startOffset };
  }
  const last = stack.pop();
  return last === undefined ? undefined : { ...last, until: text.length };
}

function oddCharacter(text: string, token: Token | undefined): string | undefined {
  if (token?.tokenType !== Else || token.image.charCodeAt(0) < 0x80) return undefined;
  const character = characterAt(text, token.startOffset);
  if (character === text[token.startOffset])
    return 'this line is not UTF-8. If the file is from Windows, convert it: iconv -f WINDOWS-1252 -t UTF-8';
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0');
  return `'${toBytes(character)}' (U+${code}) may stand only in "quoted text"`;
}

/**
 * What is probably wrong where the text makes no sense at `offset`: often something that stands in front of it. The text
 * has one character a byte, and so has the answer.
 */
export function likelyCause(text: string, offset: number): string | undefined {
  const order = { '1,3': 'LE', '0,2': 'BE' }[[0, 1, 2, 3].filter((at) => text[at] === '\0').join()];
  if (order !== undefined)
    return `the file looks like UTF-16 without a byte order mark. Convert it: iconv -f UTF-16${order} -t UTF-8`;
  const { tokens } = scan(text);
  const found = tokens.findIndex(({ startOffset }) => startOffset >= offset);
  const at = found < 0 ? tokens.length : found;
  const unterminated = tokens
    .slice(Math.max(0, at - 1), at + 1)
    .find((token) => token.tokenType === Unterminated);
  if (unterminated !== undefined)
    return `the quote opened in line ${lineOf(unterminated)} is not closed there`;
  const odd = oddCharacter(text, tokens[at]) ?? oddCharacter(text, tokens[at - 1]);
  if (odd !== undefined) return odd;
  const unclosed = findUnclosed(text, tokens);
  if (unclosed === undefined || offset <= unclosed.open.startOffset || offset > unclosed.until)
    return undefined;
  const which = `'${unclosed.words}' of line ${lineOf(unclosed.head)}`;
  return at === tokens.length && unclosed.until === text.length
    ? `the file ends inside ${which}: a '}' is missing, or the rest of the file`
    : `${which} is not closed`;
}

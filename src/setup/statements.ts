/** A resource file as a tree of statements that know their place in the text. The text is valid, one character a byte. */
import { scan } from '../language/scanner';
import { endOf, textOf } from '../language/tokens';

export interface Statement {
  /** Up to the `;` or `{`, without quotes. */
  readonly words: readonly string[];
  readonly start: number;
  /** Behind the `;` or `}`. */
  readonly end: number;
  /** Of a section. */
  readonly children?: readonly Statement[];
}

export function statementsOf(text: string): readonly Statement[] {
  const tokens = scan(text).tokens.values();
  const readSection = (): { children: Statement[]; end: number } => {
    const children: Statement[] = [];
    let [words, start]: [string[], number] = [[], 0];
    for (let token = tokens.next().value; token !== undefined; token = tokens.next().value) {
      if (token.image === '}') return { children, end: endOf(token) };
      if (words.length === 0) start = token.startOffset;
      if (token.image !== ';' && token.image !== '{') words.push(textOf(token));
      else {
        children.push({ words, start, ...(token.image === '{' ? readSection() : { end: endOf(token) }) });
        words = [];
      }
    }
    return { children, end: text.length };
  };
  return readSection().children;
}

/** What tells a statement from its neighbours: the name of an option, or the head of a section. */
export const keyOf = ({ words, children }: Statement): string =>
  children === undefined ? (words[0] ?? '') : `${words.join(' ')} {`;

export const resourceIn = (text: string): Statement | undefined =>
  statementsOf(text).find(({ words }) => words[0] === 'resource');

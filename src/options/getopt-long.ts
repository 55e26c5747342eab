/**
 * The option grammar of GNU getopt_long(3): options and operands in any order, `--` ends the options,
 * long names may be abbreviated. The messages are the C library's (drbdadm.md 2.1, drbdsetup.md 1.2,
 * metadata.md 8.1).
 */
export type ArgumentNeed = 'none' | 'required' | 'optional';

/** One row of the long option table. Rows that share `code` and `argument` never make a prefix ambiguous. */
export interface LongOption {
  readonly name: string;
  readonly argument: ArgumentNeed;
  /** What the caller knows the option by; its name if absent. */
  readonly code?: string;
  /** The letter of its short form. */
  readonly short?: string;
}

export type ScannedOption =
  | { readonly kind: 'option'; readonly code: string; readonly name: string; readonly value?: string }
  | { readonly kind: 'bad'; readonly message: string };

export interface OptionScan {
  readonly options: readonly ScannedOption[];
  readonly operands: readonly string[];
  /** All arguments as getopt leaves argv: options first. */
  readonly reordered: readonly string[];
}

interface Cursor {
  readonly words: readonly string[];
  next: number;
}

const codeOf = (row: LongOption): string => row.code ?? row.name;

function option(row: LongOption, value: string | undefined): ScannedOption {
  const { name } = row;
  const code = codeOf(row);
  return value === undefined ? { kind: 'option', code, name } : { kind: 'option', code, name, value };
}

/** Finds the row for a possibly abbreviated long name, or the rows that make it ambiguous. */
function findLongOption(table: readonly LongOption[], typed: string): LongOption | readonly LongOption[] {
  const exact = table.find((row) => row.name === typed);
  if (exact !== undefined) return exact;
  const candidates = table.filter((row) => row.name.startsWith(typed));
  const first = candidates[0];
  if (first === undefined) return [];
  const rivals = candidates.filter((row) => row.argument !== first.argument || codeOf(row) !== codeOf(first));
  return rivals.length === 0 ? first : [first, ...rivals];
}

function scanLong(
  table: readonly LongOption[],
  program: string,
  text: string,
  cursor: Cursor,
): ScannedOption {
  const equals = text.indexOf('=');
  const typed = equals < 0 ? text : text.slice(0, equals);
  const value = equals < 0 ? undefined : text.slice(equals + 1);
  const found = findLongOption(table, typed);
  if (!('name' in found)) {
    if (found.length === 0) return { kind: 'bad', message: `${program}: unrecognized option '--${text}'` };
    const possible = found.map((row) => ` '--${row.name}'`).join('');
    return { kind: 'bad', message: `${program}: option '--${text}' is ambiguous; possibilities:${possible}` };
  }
  switch (found.argument) {
    case 'none':
      if (value !== undefined)
        return { kind: 'bad', message: `${program}: option '--${found.name}' doesn't allow an argument` };
      return option(found, undefined);
    case 'optional':
      return option(found, value);
    case 'required': {
      if (value !== undefined) return option(found, value);
      const word = cursor.words[cursor.next];
      if (word === undefined)
        return { kind: 'bad', message: `${program}: option '--${found.name}' requires an argument` };
      cursor.next += 1;
      return option(found, word);
    }
  }
}

function scanCluster(
  shorts: readonly LongOption[],
  program: string,
  letters: string,
  cursor: Cursor,
): ScannedOption[] {
  const found: ScannedOption[] = [];
  for (let at = 0; at < letters.length; at += 1) {
    const letter = letters.charAt(at);
    const row = shorts.find(({ short }) => short === letter);
    if (row === undefined) {
      found.push({ kind: 'bad', message: `${program}: invalid option -- '${letter}'` });
      continue;
    }
    if (row.argument === 'none') {
      found.push(option(row, undefined));
      continue;
    }
    const rest = letters.slice(at + 1);
    if (rest !== '') return [...found, option(row, rest)];
    if (row.argument === 'optional') return [...found, option(row, undefined)];
    const word = cursor.words[cursor.next];
    if (word === undefined)
      return [...found, { kind: 'bad', message: `${program}: option requires an argument -- '${letter}'` }];
    cursor.next += 1;
    return [...found, option(row, word)];
  }
  return found;
}

/**
 * Splits `words` (without the program name) into options, in the order typed, and operands, in the order typed.
 * `permute` false (POSIXLY_CORRECT) stops at the first operand. Bad options are reported in place: the caller
 * decides whether to go on.
 */
export function scanOptions(
  words: readonly string[],
  grammar: {
    readonly program: string;
    /** Asked for the table when a long option comes. */
    readonly long: () => readonly LongOption[];
    /** The rows that have a short form, at least. */
    readonly short: readonly LongOption[];
    readonly permute?: boolean;
  },
): OptionScan {
  const cursor: Cursor = { words, next: 0 };
  const options: ScannedOption[] = [];
  const operands: string[] = [];
  const optionWords: string[] = [];
  let table: readonly LongOption[] | undefined;
  for (let word = words[0]; word !== undefined; word = words[cursor.next]) {
    const start = cursor.next;
    const isOperand = !word.startsWith('-') || word === '-';
    if (isOperand && grammar.permute === false) break;
    cursor.next += 1;
    if (isOperand) {
      operands.push(word);
      continue;
    }
    if (word === '--') {
      optionWords.push(word);
      break;
    }
    if (word.startsWith('--'))
      options.push(scanLong((table ??= grammar.long()), grammar.program, word.slice(2), cursor));
    else options.push(...scanCluster(grammar.short, grammar.program, word.slice(1), cursor));
    optionWords.push(...words.slice(start, cursor.next));
  }
  const all = operands.concat(words.slice(cursor.next));
  return { options, operands: all, reordered: optionWords.concat(all) };
}

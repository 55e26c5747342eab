import { fromBytes, toBytes } from './characters';
import { type Diagnostic } from './diagnostic';
import { likelyCause } from './likely-cause';
import { withoutSecrets } from './masked-secrets';

const MAX_WIDTH = 100;
const MAX_EXPECTED = 12;

/** Bytes on either side of a place that are more than can be shown. */
const FAR = 1000;

/** Where the line of a range begins and ends in the text, or its part around the range. */
function lineBounds(text: string, offset: number): { readonly start: number; readonly end: number } {
  const start = text.lastIndexOf('\n', offset - 1) + 1;
  const end = text.indexOf('\n', offset);
  return { start: Math.max(start, offset - FAR), end: Math.min(end < 0 ? text.length : end, offset + FAR) };
}

/** The part of a long line around the caret. */
function cut(line: string, column: number): { readonly shown: string; readonly column: number } {
  if (line.length <= MAX_WIDTH) return { shown: line, column };
  const from = Math.max(0, Math.min(column - MAX_WIDTH / 2, line.length - MAX_WIDTH));
  return { shown: line.slice(from, from + MAX_WIDTH), column: column - from };
}

function caretLines(diagnostic: Diagnostic, text: string): readonly string[] {
  const { range } = diagnostic;
  if (range === undefined || range.start > text.length) return [];
  const { start, end } = lineBounds(text, range.start);
  const line = withoutSecrets(text, start, end);
  const at = range.start - start;
  const before = fromBytes(line.slice(0, at));
  const marked = fromBytes(line.slice(at, Math.min(range.end, end) - start));
  const { shown, column } = cut(
    before + marked + fromBytes(line.slice(at)).slice(marked.length),
    before.length,
  );
  const gutter = String(diagnostic.line).length;
  // Tabs keep their width above and below.
  const blank = shown.slice(0, column).replace(/[^\t]/g, ' ');
  const caret = '^'.repeat(Math.min(Math.max(1, marked.length), Math.max(1, shown.length - column)));
  return [`  ${diagnostic.line} | ${toBytes(shown)}`, `  ${' '.repeat(gutter)} | ${blank}${caret}`];
}

function expectedLine(diagnostic: Diagnostic): readonly string[] {
  const { expected } = diagnostic;
  if (expected.length === 0) return [];
  const some = expected.slice(0, MAX_EXPECTED).join(', ');
  const more = expected.length > MAX_EXPECTED ? `, ... (${expected.length - MAX_EXPECTED} more)` : '';
  return [`  expected: ${some}${more}`];
}

function suggestionLine(diagnostic: Diagnostic): readonly string[] {
  if (diagnostic.suggestion === undefined || diagnostic.id.startsWith('legacy-')) return [];
  return [`  did you mean '${diagnostic.suggestion}'?`];
}

/** Errors of form, whose cause may stand in front of where they are noticed. */
const formErrors: readonly string[] = ['syntax', 'cut-off', 'unknown-option'];

/** A cause that stands elsewhere makes what was expected here uninteresting. */
export function causeOf(diagnostic: Diagnostic, text: string): string | undefined {
  // The end of the file has no place in its text.
  const offset = diagnostic.range?.start ?? text.length;
  return formErrors.includes(diagnostic.id) ? likelyCause(text, offset) : undefined;
}

/** What is known without the text of the file. */
export function adviceLines(diagnostic: Diagnostic): string {
  return diagnostic.advice === undefined ? '' : `  ${diagnostic.advice}\n`;
}

/**
 * What stands below a message: the line with a caret, then the cause if it stands elsewhere, or what was expected and the
 * nearest known word. `text` is the file the diagnostic is about; the result ends with a newline unless it is empty.
 */
export function excerpt(diagnostic: Diagnostic, text: string): string {
  const cause = causeOf(diagnostic, text);
  const help =
    cause === undefined ? [...expectedLine(diagnostic), ...suggestionLine(diagnostic)] : [`  ${cause}`];
  const lines = [...caretLines(diagnostic, text), ...help];
  return lines.map((line) => `${line}\n`).join('') + adviceLines(diagnostic);
}

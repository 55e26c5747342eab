/**
 * What another layout changes, as patch(1) reads it. Both texts have the same characters but for white space, so lines
 * belong together where as many were seen before them: time and memory follow the length. Other texts give a correct
 * patch, too, only a longer one.
 */
interface Line {
  readonly mark: ' ' | '-' | '+';
  readonly text: string;
}

const CONTEXT = 3;
/** The latter two are a byte order mark and a no-break space. */
const unseen = /\s|\xef\xbb\xbf|\xc2\xa0/g;

const linesOf = (text: string): readonly string[] => text.match(/[^\n]*\n|[^\n]+$/g) ?? [];
const seenIn = (line: string): number => line.replace(unseen, '').length;

/** All lines of both texts; of those that differ the old ones come first. */
function compare(before: readonly string[], after: readonly string[]): readonly Line[] {
  const lines: Line[] = [];
  let fresh: Line[] = [];
  let [old, now, lead] = [0, 0, 0];
  while (old < before.length || now < after.length) {
    const [was, is] = [before[old], after[now]];
    if (lead === 0 && was !== undefined && was === is) {
      lines.push(...fresh, { mark: ' ', text: was });
      fresh = [];
      old++;
      now++;
    } else if (was !== undefined && (lead <= 0 || is === undefined)) {
      lines.push({ mark: '-', text: was });
      lead += seenIn(was);
      old++;
    } else if (is !== undefined) {
      fresh.push({ mark: '+', text: is });
      lead -= seenIn(is);
      now++;
    }
  }
  for (const line of fresh) lines.push(line);
  return lines;
}

/** First and last line of each part that has a change, with what stands around it. */
function partsOf(lines: readonly Line[]): readonly (readonly [number, number])[] {
  const parts: [number, number][] = [];
  lines.forEach(({ mark }, at) => {
    if (mark === ' ') return;
    const last = parts.at(-1);
    const end = Math.min(lines.length, at + CONTEXT + 1);
    if (last !== undefined && at - CONTEXT <= last[1]) last[1] = end;
    else parts.push([Math.max(0, at - CONTEXT), end]);
  });
  return parts;
}

/** `START,COUNT`; of nothing the start is the line before. */
const range = (before: number, count: number): string => `${count === 0 ? before : before + 1},${count}`;

/** Empty if nothing differs. */
export function unifiedDiff(name: string, before: string, after: string): string {
  const lines = compare(linesOf(before), linesOf(after));
  const parts = partsOf(lines);
  if (parts.length === 0) return '';
  const pieces = [`--- ${name}\n+++ ${name}\n`];
  let [at, old, now] = [0, 0, 0];
  const pass = (end: number): readonly [number, number] => {
    const start = [old, now] as const;
    for (; at < end; at++) {
      const mark = lines[at]?.mark;
      if (mark !== '+') old++;
      if (mark !== '-') now++;
    }
    return start;
  };
  for (const [start, end] of parts) {
    pass(start);
    const [oldStart, nowStart] = pass(end);
    pieces.push(`@@ -${range(oldStart, old - oldStart)} +${range(nowStart, now - nowStart)} @@\n`);
    for (const { mark, text } of lines.slice(start, end))
      pieces.push(mark, text, text.endsWith('\n') ? '' : '\n\\ No newline at end of file\n');
  }
  return pieces.join('');
}

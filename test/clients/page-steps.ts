/** What a page of the manual tells its reader to do, in order. */
import fs from 'node:fs';
import path from 'node:path';

export type Step =
  | { readonly kind: 'power on' | 'power off'; readonly node: string }
  /** `prints`: the beginnings of lines that the page shows as the output. */
  | {
      readonly kind: 'type';
      readonly nodes: readonly string[];
      readonly script: string;
      readonly prints: readonly string[];
    };

/** With `--thin`: the hosts' disks are in memory, which is too small to reserve the sizes of the pages. */
export const pageText = (page: string): string =>
  fs.readFileSync(path.join(__dirname, '../..', page), 'utf8').replaceAll(/\.img --size \d+G/g, '$& --thin');

const STEP =
  /^<!-- test: (power on|power off) (\w+) -->$|^```sh\n([^]*?)^```$(?:\n\n```text\n([^]*?)\n```$)?/gm;

/** Every `sh` block begins with `# on NODE, NODE and NODE`; a `text` block right after it is its output. */
export function stepsOf(text: string): readonly Step[] {
  return [...text.matchAll(STEP)].map(([, power, node = '', script = '', output]) => {
    if (power === 'power on' || power === 'power off') return { kind: power, node };
    const nodes = /^# on (.+)\n/.exec(script)?.[1]?.split(/, | and /);
    if (nodes === undefined) throw new Error(`this block does not say where it is typed:\n${script}`);
    return { kind: 'type', nodes, script, prints: output?.split('\n') ?? [] };
  });
}

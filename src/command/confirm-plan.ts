/** Shows what a command would change on each node, and asks before it does. */
import readline from 'node:readline';
import { say } from '../program/write-line';
import { SetupError } from './setup-error';

export interface Change {
  readonly text: string;
  readonly destroysData?: boolean;
}

export interface PlanOptions {
  readonly without?: readonly string[];
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

export type PlanLines = readonly (readonly [node: string, change: Change])[];

export function planText(lines: PlanLines): string {
  const width = Math.max(...lines.map(([node]) => node.length));
  return lines
    .map(
      ([node, { text, destroysData }]) =>
        `  ${node.padEnd(width)}  ${destroysData === true ? 'DESTROYS DATA: ' : ''}${text}`,
    )
    .join('\n');
}

async function answer(question: string): Promise<string | undefined> {
  process.stderr.write(question);
  for await (const line of readline.createInterface({ input: process.stdin, terminal: false }))
    return line.trim();
  process.stderr.write('\n');
  return undefined;
}

/** False for a dry run. */
export async function confirmPlan(
  lines: PlanLines,
  warnings: readonly string[],
  options: PlanOptions,
): Promise<boolean> {
  say(1, lines.length === 0 ? 'There is nothing to change.' : `The plan:\n${planText(lines)}`);
  for (const warning of warnings) say(1, `Warning: ${warning}`);
  if (options.dryRun === true) return false;
  if (options.yes === true || lines.length === 0) return true;
  const said = await answer('Type yes to go on: ');
  if (said?.toLowerCase() === 'yes') return true;
  throw new SetupError(`nothing was changed${said === undefined ? '; in a script, give --yes' : ''}`);
}

/** What `npm run simulate` and `npm run explore` have in common. */
import { writeOutput } from '../program/write-output';
import { BadStep } from './history/arguments';

export const print = (line: string): void => writeOutput(1, Buffer.from(`${line}\n`));

export function numberOf(text: string | undefined, lowest: number): number | undefined {
  if (text === undefined) return undefined;
  if (!Number.isSafeInteger(Number(text)) || Number(text) < lowest)
    throw new Error(`not a number of at least ${lowest}: ${text}`);
  return Number(text);
}

export function choiceOf<T extends string>(text: string, choices: readonly T[]): T {
  const choice = choices.find((one) => one === text);
  if (choice === undefined) throw new Error(`not one of ${choices.join(', ')}: ${text}`);
  return choice;
}

/** The exit status is 1 unless `run` returns true, and 20 if `read` throws or a step is mistyped. */
export async function runCommand<T>(
  usage: string,
  read: () => T,
  run: (command: T) => boolean | Promise<boolean>,
): Promise<void> {
  if (process.argv.includes('--help')) return print(usage);
  let command: T | undefined;
  try {
    command = read();
    if (!(await run(command))) process.exitCode = 1;
  } catch (error) {
    if (command !== undefined && !(error instanceof BadStep)) throw error;
    print(`${error instanceof Error ? error.message : String(error)}\n${usage}`);
    process.exitCode = 20;
  }
}

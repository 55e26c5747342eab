/** Which lab and which of its hosts a command line speaks of. */
import { type Command, InvalidArgumentError } from 'commander';
import { type Lab, LabError, loadLab } from '../lab';
import { type LabHost } from '../lab-host';
import { chosenDirectory, type LabChoice, labTitle, labWords, usualLabs } from '../places';

export function withChoice(command: Command): Command {
  return command
    .option('--lab <name>', 'the lab with this name (default: $UDRBD_LAB, else the unnamed lab)')
    .option('--dir <directory>', 'the lab in this folder');
}

export function chosenLab(choice: LabChoice): Lab {
  const directory = chosenDirectory(choice, process.env);
  const lab = loadLab(directory);
  if (lab !== undefined) return lab;
  const title = labTitle(directory, process.env);
  const [what, name] =
    title === 'the lab'
      ? [` in ${directory}`, '']
      : [title.slice('the lab'.length), labWords(directory, process.env)];
  const others = usualLabs(process.env).map((other) =>
    labTitle(other, process.env).replace(/^the lab$/, 'the lab without a name'),
  );
  const hint = others.length === 0 ? '' : ` There is ${others.join(', ')}: choose with --lab NAME.`;
  throw new LabError(`There is no lab${what}: 'udrbd lab up${name}' makes one.${hint}`);
}

export function hostOf(lab: Lab, name: string): LabHost {
  const host = lab.hosts.find((candidate) => candidate.name === name);
  if (host !== undefined) return host;
  const names = lab.hosts.map((one) => one.name).join(' ');
  throw new LabError(
    `There is no host '${name}' in ${labTitle(lab.directory, process.env).replace(/^the lab$/, 'this lab')}. Its hosts are: ${names}`,
  );
}
export const hostsOf = (lab: Lab, names: readonly string[]): readonly LabHost[] =>
  names.map((name) => hostOf(lab, name));

/** A parser of commander for values that `parse` does not know otherwise. */
export const valueOf =
  <T>(parse: (text: string) => T | undefined, expected: string) =>
  (text: string): T => {
    const value = parse(text);
    if (value === undefined) throw new InvalidArgumentError(expected);
    return value;
  };
export const collect = (text: string, before: readonly string[] = []): readonly string[] => [...before, text];

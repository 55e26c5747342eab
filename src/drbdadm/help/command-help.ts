/** What `help` says beyond the real tool's text: our own commands, and what a command and its options do. */
import fs from 'node:fs';
import path from 'node:path';
import { type OptionSpec } from '../../options/option-spec';
import { commandSummaries } from './command-summaries';
import { type CommandDescription, commands } from '../command-line/command-table';
import {
  type ExtraCommandLine,
  type ExtraCommandName,
  extraCommands,
  findDescription,
  type LiveCommandName,
  liveCommands,
  optionProblem,
} from '../command-line/own-command-table';
import { backEndSpecs } from '../command-line/option-contexts';
import { type TextOutput } from '../text-output';

const WIDTH = 78;

/** Fills lines up to the width, each with this indentation. */
export function filled(text: string, indentation: string): string {
  const lines: string[] = [];
  let line = '';
  for (const word of text.split(' ')) {
    if (line !== '' && indentation.length + line.length + 1 + word.length > WIDTH) {
      lines.push(line);
      line = word;
    } else line = line === '' ? word : `${line} ${word}`;
  }
  return [...lines, line].map((each) => `${indentation}${each}\n`).join('');
}

/** The words of the manual pages, which are shipped beside the programs; none if they are not there. */
export function descriptions(ownDirectory: string): Readonly<Record<string, unknown>> {
  try {
    const file = path.join(ownDirectory, '../man/option-descriptions.json');
    const found: unknown = JSON.parse(fs.readFileSync(file, 'utf8'));
    return typeof found === 'object' && found !== null ? { ...found } : {};
  } catch {
    return {};
  }
}

function valueText(option: OptionSpec): string {
  switch (option.kind) {
    case 'enum':
      return ` (${option.values.join(', ')})`;
    case 'number-or-symbol':
      return ` (${option.symbols.join(', ')}, or ${option.min} to ${option.max})`;
    case 'number':
      return option.max > Number.MAX_SAFE_INTEGER ? '' : ` (${option.min} to ${option.max})`;
    default:
      return '';
  }
}

function optionsText(options: readonly OptionSpec[], ownDirectory: string): string {
  const words = descriptions(ownDirectory);
  return options
    .flatMap((option) => {
      const description = words[option.id];
      if (typeof description !== 'string') return [];
      return [`  --${option.name}${valueText(option)}\n${filled(description, '      ')}`];
    })
    .join('');
}

const argumentForms: Readonly<Record<CommandDescription['resources'], string>> = {
  required: 'Needs one or more resources, or all.',
  'all-if-none': 'Takes resources; the default is all.',
  optional: 'Takes a resource.',
  none: 'Takes no resources.',
};

function scopeText(command: CommandDescription): string {
  const parts = [argumentForms[command.resources]];
  const volume = command.volumes !== 'refused';
  if (volume && command.peers)
    parts.push('RESOURCE/VOLUME, RESOURCE:PEER and RESOURCE:PEER/VOLUME narrow it down.');
  else if (volume) parts.push('RESOURCE/VOLUME or minor-N names one volume.');
  else if (command.peers) parts.push('RESOURCE:PEER names one peer.');
  return parts.join(' ');
}

const OWN_OPTIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  status: {
    '--short': 'Print one line for each resource, problems first.',
    '--watch': 'Keep the display current until you end it.',
  },
  why: {
    '--cluster': 'Ask all hosts of the resource, over ssh, and print one plan for all of them.',
    '--from ARCHIVE...': "Make that plan from archives that 'udrbd report' has written on each host.",
    '--gone HOST': 'With --cluster or --from: plan without this host, which will not come back.',
    '--keep HOST': "With --cluster or --from: where the data have diverged, keep this host's.",
    '--json': 'Print JSON.',
    '--check': 'Exit as a monitoring plugin does: 0 healthy, 1 degraded, 2 broken, 3 unknown.',
  },
};
const ownOptionsText = (command: string): string =>
  Object.entries(OWN_OPTIONS[command] ?? {})
    .map(([option, description]) => `  ${option}\n${filled(description, '      ')}`)
    .join('');

/** In `help`, in place of the real tool's bare names. */
export const commandsText = (): string =>
  commands
    .filter(({ level }) => level === 'normal')
    .map(({ name }) => ` ${name.padEnd(21)}${commandSummaries[name] ?? ''}\n`)
    .sort()
    .join('');

/** Behind `help COMMAND`. */
export function explainCommand(command: CommandDescription, ownDirectory: string): string {
  const summary = commandSummaries[command.name] ?? '';
  const options = optionsText(backEndSpecs(command.context), ownDirectory) + ownOptionsText(command.name);
  return `\n${filled(`${command.name}: ${summary}. ${scopeText(command)}`, '')}${options === '' ? '' : `\n${options}`}`;
}

/** Behind `help`. */
export function moreCommandsText(): string {
  const rows = (some: readonly { readonly name: string; readonly summary: string }[]): string =>
    some.map(({ name, summary }) => ` ${name.padEnd(12)}${summary}\n`).join('');
  return `\nCOMMANDS FOR CONFIGURATIONS:\n${rows(extraCommands)}\nCOMMANDS THAT EXPLAIN WHAT RUNS:\n${rows(liveCommands.filter(({ name }) => name !== 'status'))}\n'drbdadm help COMMAND' explains a command and its options; see drbdadm(8).\n`;
}

/** The usage of one of our own commands. */
export function extraHelp(program: string, name: string): string {
  const command = findDescription(name);
  if (command === undefined) return '';
  return `\nUSAGE: ${program} [-c FILE] ${command.name} ${command.usage}\n\n${filled(`${command.name}: ${command.summary}.`, '')}${ownOptionsText(name)}`;
}

/** Help that was asked for, or what is wrong with the options: the exit code. Undefined: the command is to be done. */
export function answerUsage(
  extra: ExtraCommandLine<ExtraCommandName | LiveCommandName>,
  io: TextOutput & { readonly programName: string },
): number | undefined {
  if (/^(--help|-h)$/.test(extra.after[0] ?? '')) {
    io.stdout(extraHelp(io.programName, extra.name));
    return 0;
  }
  const problem = optionProblem(extra);
  if (problem === undefined) return undefined;
  io.stderr(`drbdadm ${extra.name}: ${problem}\n`);
  return 1;
}

/** `udrbd complete -- WORD...`: what a shell may offer for the last word, found in the definitions of the commands. */
import { Command, type Option } from 'commander';
import { loadConfig } from '../config/load-config';
import { loadLab } from '../lab/lab';
import { chosenDirectory, labName, usualLabs } from '../lab/places';
import { say } from '../program/write-line';

/** The scripts in packaging/completions leave these to the shell. */
const FILES = ':files';
const FOLDERS = ':folders';

interface Place {
  readonly command: Command;
  readonly argumentCount: number;
  /** The option whose value comes next. */
  readonly option?: Option;
  /** The values of the options so far. */
  readonly given: Readonly<Record<string, string>>;
}

function after(place: Place, word: string): Place {
  const { command, argumentCount, option, given } = place;
  // bash splits --lab=NAME into three words.
  if (option !== undefined)
    return word === '=' ? place : { command, argumentCount, given: { ...given, [option.name()]: word } };
  if (/^--[^=]+=/.test(word)) return word.split(/=(.*)/, 2).reduce(after, place);
  if (word.startsWith('-')) {
    const named = command.options.find(({ long, short }) => word === long || word === short);
    return named?.required === true ? { ...place, option: named } : place;
  }
  if (command.commands.length > 0 && word === 'help') return place;
  const next = command.commands.find((one) => one.name() === word || one.aliases().includes(word));
  return next === undefined ? { ...place, argumentCount: argumentCount + 1 } : { ...place, command: next };
}

const labNames = (): readonly string[] =>
  usualLabs(process.env).flatMap((directory) => labName(directory, process.env) ?? []);

/** By the name that the help gives to a value. */
function valuesFor(name: string, { command, given }: Place): readonly string[] {
  const isOfLab = command.parent?.name() === 'lab';
  if (/^(file|image|destination|command)$|path$/.test(name)) return [FILES];
  if (/^(folder|directory)$/.test(name)) return [FOLDERS];
  if (name === 'resource')
    return loadConfig({
      configFile: given.config ?? process.env.UDRBD_CONFIG,
      nodeName: '',
      inherit: true,
    }).config.resources.map((resource) => resource.name);
  if (!isOfLab || ['up', 'add'].includes(command.name())) return [];
  if (name === 'name') return labNames();
  if (!/^(hosts?|peer)$/.test(name)) return [];
  return loadLab(chosenDirectory(given, process.env))?.hosts.map((host) => host.name) ?? [];
}

function candidates(place: Place, word: string): readonly string[] {
  const { command, argumentCount, option } = place;
  if (option !== undefined)
    return option.argChoices ?? valuesFor(/<(.*)>/.exec(option.flags)?.[1] ?? '', place);
  const help = command.createHelp();
  if (word.startsWith('-')) return help.visibleOptions(command).flatMap(({ long }) => long ?? []);
  if (command.commands.length > 0) return help.visibleCommands(command).map((one) => one.name());
  const all = command.registeredArguments;
  const argument = all[argumentCount] ?? all.find(({ variadic }) => variadic);
  return argument === undefined ? [] : (argument.argChoices ?? valuesFor(argument.name(), place));
}

function complete(program: Command, words: readonly string[]): void {
  const word = words.at(-1)?.replace(/^=$/, '') ?? '';
  const place = words.slice(0, -1).reduce(after, { command: program, argumentCount: 0, given: {} });
  // Names come from files: offer only those that a shell cannot mistake for anything else.
  const fits = (name: string): boolean => /^[\w.-]+$/.test(name) && name.startsWith(word);
  for (const name of candidates(place, word))
    if (name === FILES || name === FOLDERS || fits(name)) say(1, name);
}

export const completeCommand = (program: Command): Command =>
  new Command('complete')
    .argument('[words...]')
    .action((words: readonly string[]) => complete(program, words));

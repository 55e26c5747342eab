/** What to say of words on the command line that drbdadm does not know. */
import { nearestWord } from '../../config/nearest-word';
import { type CommandLine } from '../command-line/command-line';
import { commands } from '../command-line/command-table';
import { acceptsBackEndText, backEndLongOptions } from '../command-line/option-contexts';
import { extraCommands, liveCommands } from '../command-line/own-command-table';

export function commandAdvice(program: string, word: string): string {
  const near = nearestWord(
    word,
    [...commands, ...extraCommands, ...liveCommands].map(({ name }) => name),
  );
  return near === undefined ? `  '${program} help' lists the commands\n` : `  did you mean '${near}'?\n`;
}

/** The real tool drops without a sign what stands before the command and fits no back end. */
export function droppedWordsText(program: string, { command, backEndTexts }: CommandLine): string {
  const known = [...backEndLongOptions().map(({ name }) => `--${name}`), '--overwrite-data-of-peer'];
  return backEndTexts
    .filter(({ source, text }) => source === 'word' && !acceptsBackEndText(command.context, text))
    .map(({ text }) => text.split('=', 1)[0] ?? '')
    .filter((word) => !known.includes(word))
    .map((word) => {
      const near = nearestWord(
        word.replace(/^-+/, ''),
        known.map((name) => name.slice('--'.length)),
      );
      return `${program}: '${word}' is ignored: it is no option of ${command.name}.${near === undefined ? '' : ` Did you mean '--${near}'?`}\n`;
    })
    .join('');
}

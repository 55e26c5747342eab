/** The program drbd-proxy-ctl. */
import readline from 'node:readline';
import { Readable } from 'node:stream';
import tty from 'node:tty';
import { ControlError } from '../program/control-error';
import { runDirectoryPath } from '../host-files/run-directory';
import { PROXY_KEY } from '../host-files/secret-key';
import { writeOutput } from '../program/write-output';
import { ask, startAndAsk } from './control/client';
import { COMMAND_HELP } from './control/help';
import { RELEASE, type Reply } from './control/places';
import { ProxyError } from '../options/proxy/proxy-error';
import { scriptText } from './control/script-text';

const HELP = `Usage: drbd-proxy-ctl COMMAND
       drbd-proxy-ctl -c 'COMMAND' [-c 'COMMAND'...]
       drbd-proxy-ctl --help | --version

Controls drbd-proxy. Without a command it reads commands from standard input.

${COMMAND_HELP}`;

const print = (descriptor: number, text: string): void => writeOutput(descriptor, Buffer.from(text));

const key = process.env[PROXY_KEY];
// A proxy that this command starts is not to keep it there.
delete process.env[PROXY_KEY];
const ADD = /^add\s+connection\s/;

/** The proxy of 0.2 runs on after an upgrade until it is restarted, and knows no key. */
async function replyWithKey(command: string): Promise<Reply> {
  if (!key || !ADD.test(command)) return replyTo(command);
  const reply = await replyTo(`${command} --secret-key=${key}`);
  return 'error' in reply && reply.error.includes("no option 'secret-key'") ? replyTo(command) : reply;
}

async function replyTo(command: string): Promise<Reply> {
  if (command === 'help') return { output: COMMAND_HELP };
  if (/[^\P{Cc}\t\r\n]/u.test(command))
    return { error: 'A command contains control characters. Save the script as plain text in UTF-8.' };
  const directory = runDirectoryPath(process.env);
  try {
    const reply = await ask(directory, command);
    if (reply !== undefined) return reply;
    if (ADD.test(command)) return await startAndAsk(directory, process.env, command);
    if (/^(del\s+connection\s|shutdown$)/.test(command)) return { output: '' };
    return { error: `No drbd-proxy runs in ${directory}. 'drbdadm proxy-up all' starts it.` };
  } catch (error) {
    if (error instanceof ProxyError || error instanceof ControlError) return { error: error.message };
    throw error;
  }
}

/** False if it failed. */
async function run(command: string): Promise<boolean> {
  const reply = await replyWithKey(command.trim());
  if ('output' in reply) {
    print(1, reply.output);
    return true;
  }
  print(2, `drbd-proxy-ctl: ${reply.error}\n`);
  process.exitCode = 1;
  return false;
}

async function runInput(): Promise<void> {
  const isTyped = tty.isatty(0);
  const lines = readline.createInterface({
    input: isTyped ? process.stdin : Readable.from(scriptText(process.stdin)),
    ...(isTyped && { output: process.stdout }),
  });
  if (isTyped) lines.prompt();
  for await (const line of lines) {
    const command = line.trim();
    if (command.includes('\0')) {
      print(
        2,
        'drbd-proxy-ctl: the script has NUL bytes. If it is UTF-16, convert it: iconv -f UTF-16LE -t UTF-8\n',
      );
      process.exitCode = 1;
      break;
    }
    if (command === 'quit' || command === 'exit') break;
    if (command !== '' && !command.startsWith('#')) await run(command);
    if (isTyped) lines.prompt();
  }
  process.stdin.destroy();
}

/** Undefined if the arguments are wrong. */
function commandsOf(words: readonly string[]): readonly string[] | undefined {
  if (words[0]?.startsWith('-') === false) return [words.join(' ')];
  const isPaired = words.length % 2 === 0 && words.every((word, index) => index % 2 === 1 || word === '-c');
  return isPaired ? words.filter((_, index) => index % 2 === 1) : undefined;
}

async function main(words: readonly string[]): Promise<void> {
  if (words.length === 0) return runInput();
  if (words.includes('--help') || words[0] === '-h') return print(1, HELP);
  if (words[0] === '--version' || words[0] === '-V') return print(1, `drbd-proxy-ctl (udrbd) ${RELEASE}\n`);
  const commands = commandsOf(words);
  if (commands === undefined) {
    print(2, `drbd-proxy-ctl: each command needs its own -c, and quotes: -c 'show memusage'. See --help.\n`);
    process.exitCode = 2;
  }
  for (const command of commands ?? []) if (!(await run(command))) return;
}

void main(process.argv.slice(2));

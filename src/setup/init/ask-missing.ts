/** On a terminal, `init` asks for what its arguments leave out. */
import readline from 'node:readline';
import { say } from '../../program/write-line';
import { SetupError } from '../../command/setup-error';
import {
  diskSize,
  hostAndAddress,
  hostAndDisk,
  type InitArguments,
  mountPoint,
  resourceName,
} from './arguments';

/** Asks until `check` takes the answer. An empty answer gives undefined, where that is allowed. */
type Ask = (
  question: string,
  check: (text: string) => unknown,
  isOptional?: boolean,
) => Promise<string | undefined>;

async function questions(given: InitArguments, ask: Ask): Promise<InitArguments> {
  const name = given.name ?? (await ask('Name of the resource [r0]', resourceName, true)) ?? 'r0';
  const [node, tiebreaker, disk] = [[...given.node], [...given.tiebreaker], [...given.disk]];
  const add = (list: string[], answer: string | undefined): boolean =>
    answer !== undefined && list.push(answer) > 0;
  if (node.length < 2) {
    for (let more = true; more;) {
      const isOptional = node.length >= 2;
      const question = `Node ${node.length + 1} with a disk, as HOST=ADDRESS${isOptional ? ' [no more]' : ''}`;
      more = add(node, await ask(question, hostAndAddress, isOptional));
    }
    if (node.length + tiebreaker.length === 2)
      add(tiebreaker, await ask('A third machine as tiebreaker, HOST=ADDRESS [none]', hostAndAddress, true));
  }
  let { size, mount } = given;
  if (disk.length === 0) {
    add(disk, await ask('Disk on each node: a block device, or a file', hostAndDisk));
    if (disk[0]?.startsWith('/dev/') === false)
      size ??= await ask('Size of that file, such as 10G [it exists]', diskSize, true);
  }
  mount ??= await ask('Folder to mount it on [none]', mountPoint, true);
  return { ...given, name, node, tiebreaker, disk, size, mount };
}

export async function askMissing(given: InitArguments): Promise<InitArguments> {
  const isComplete = given.name !== undefined && given.node.length >= 2 && given.disk.length > 0;
  if (isComplete || given.from !== undefined || !process.stdin.isTTY) return given;
  const terminal = readline.createInterface({ input: process.stdin, output: process.stderr });
  const answers = terminal[Symbol.asyncIterator]();
  const ask: Ask = async (question, check, isOptional = false) => {
    for (;;) {
      terminal.setPrompt(`${question}: `);
      terminal.prompt();
      const line = await answers.next();
      if (line.done === true) throw new SetupError('cancelled; nothing was written');
      const answer = line.value.trim();
      if (answer === '' && isOptional) return undefined;
      try {
        check(answer);
        return answer;
      } catch (error) {
        if (!(error instanceof SetupError)) throw error;
        say(2, error.message);
      }
    }
  };
  try {
    return await questions(given, ask);
  } finally {
    terminal.close();
  }
}

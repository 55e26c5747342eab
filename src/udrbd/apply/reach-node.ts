/** Runs one step on a node: on this one directly, on the others over ssh, as `drbdadm why --cluster` reaches them. */
import { spawn } from 'node:child_process';
import path from 'node:path';
import readline from 'node:readline';
import { sameHost } from '../../config/host-names';
import { programDirectory } from '../../lab/lab-host';
import { say } from '../../lab/say';
import { thisNodeName } from '../read-cluster';
import { SetupError } from '../setup-error';
import { FORMAT, type NodeAnswer, type NodeRequest } from './node-messages';

const SSH = 'ssh -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=10';
const SSH_FAILED = 255;

export interface Outcome extends Omit<NodeAnswer, 'format'> {
  /** ssh failed: the machine is off, or does not let us in. */
  readonly isSilent?: boolean;
}

function commandFor(node: string): readonly [program: string, ...words: string[]] {
  const { UDRBD_SSH, UDRBD_REMOTE_UDRBD } = process.env;
  if (sameHost(node, thisNodeName()))
    return [process.execPath, path.join(programDirectory(), 'udrbd'), 'node'];
  return [
    '/bin/sh',
    '-c',
    `exec ${UDRBD_SSH || SSH} -- "$@"`,
    'ssh',
    node,
    `${UDRBD_REMOTE_UDRBD || 'udrbd'} node`,
  ];
}

function answerIn(line: string): NodeAnswer | undefined {
  try {
    return line.startsWith('{"format"') ? (JSON.parse(line) as NodeAnswer) : undefined;
  } catch {
    return undefined;
  }
}

function withoutAnswer(code: number | null, complaint: string): Outcome {
  const said = complaint.trim().split('\n').slice(-3).join('\n').slice(-600) || `exit code ${code}`;
  if (code === SSH_FAILED) return { error: said, isSilent: true };
  const isMissing = code === 127 || complaint.includes('unknown command');
  return { error: isMissing ? `install this release of udrbd there (${said})` : said };
}

/** What the step prints is shown behind the name of the node. The request has secrets, so it is no argument. */
export function askNode(request: Omit<NodeRequest, 'format'>): Promise<Outcome> {
  const [program, ...words] = commandFor(request.node);
  const child = spawn(program, words);
  let answer: NodeAnswer | undefined;
  let complaint = '';
  readline.createInterface({ input: child.stdout }).on('line', (line) => {
    const found = answerIn(line);
    if (found !== undefined) answer = found;
    else if (line !== '') say(1, `${request.node}: ${line}`);
  });
  child.stderr.setEncoding('utf8').on('data', (more: string) => (complaint += more));
  // One that does not read says why by its exit code.
  child.stdin.on('error', () => undefined).end(JSON.stringify({ format: FORMAT, ...request }));
  return new Promise((resolve) => {
    child.on('error', (error) => resolve({ error: error.message }));
    child.on('close', (code) => resolve(answer ?? withoutAnswer(code, complaint)));
  });
}

/** `command`: the one that the user has typed. */
export async function tellNode(request: Omit<NodeRequest, 'format'>, command: string): Promise<void> {
  const { error } = await askNode(request);
  if (error !== undefined)
    throw new SetupError(
      `${request.node}: ${error}\nWhat is done stays so: run '${command}' again to continue.`,
    );
}

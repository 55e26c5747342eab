/** Runs one step on a node: on this one directly, on the others over ssh, as `drbdadm why --cluster` reaches them. */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import readline from 'node:readline';
import { sameHost } from '../../config/host-names';
import { sshCommand } from '../../program/shell';
import { programDirectory } from '../../lab/lab-host';
import { say } from '../../program/write-line';
import { thisNodeName } from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import {
  FORMAT,
  type NodeAnswer,
  type NodeStep,
  type Outcome,
  type Request,
  OTHER_VERSION,
} from './node-messages';

const SSH_FAILED = 255;

function commandFor(node: string): readonly [program: string, ...words: string[]] {
  if (sameHost(node, thisNodeName()))
    return [process.execPath, path.join(programDirectory(), 'udrbd'), 'node'];
  return sshCommand(node, `${process.env.UDRBD_REMOTE_UDRBD || 'udrbd'} node`, process.env);
}

/** Minutes after which a node counts as hanging. The other steps take time in proportion to the data, and watch that themselves. */
const LIMITS: Partial<Record<NodeStep, number>> = {
  ...{ look: 2, 'hold-lock': 2, 'renew-lock': 2, report: 5, trust: 5, survey: 10, 'survey-removal': 10 },
  ...{ 'switch-tls': 10, connect: 10, resize: 30, leave: 30, unmanage: 30 },
};

/** A login shell may have printed anything before it. Another version may refuse without the id. */
function answerIn(line: string, id: string): Outcome | undefined {
  const at = line.lastIndexOf('{"format":');
  try {
    const answer = at < 0 ? undefined : (JSON.parse(line.slice(at)) as NodeAnswer);
    if (answer?.id === id) return answer;
    if (answer?.format === FORMAT || typeof answer?.error !== 'string') return undefined;
    return { error: OTHER_VERSION };
  } catch {
    return undefined;
  }
}

function withoutAnswer(code: number | null, complaint: string): Outcome {
  const said = complaint.trim().split('\n').slice(-3).join('\n').slice(-600) || `exit code ${code}`;
  if (code === SSH_FAILED) return { error: said, isSilent: true };
  return { error: code === 127 ? `install this release of udrbd there (${said})` : said };
}

/** What the step prints is shown behind the name of the node. The request has secrets, so it is no argument. */
export function startStep(request: Request): {
  readonly outcome: Promise<Outcome>;
  readonly end: () => void;
} {
  const [program, ...words] = commandFor(request.node);
  const child = spawn(program, words);
  const id = randomBytes(8).toString('hex');
  const end = (): void => {
    for (const stream of [child.stdout, child.stderr]) stream.destroy();
    child.kill();
  };
  let [complaint, hasBegun] = ['', false];
  let timer: NodeJS.Timeout | undefined;
  child.stderr
    .setEncoding('utf8')
    .on('data', (more: string) => (complaint = (complaint + more).slice(-4000)));
  // One that does not read says why by its exit code.
  child.stdin.on('error', () => undefined).end(JSON.stringify({ format: FORMAT, id, ...request }));
  const outcome = new Promise<Outcome>((resolve) => {
    readline.createInterface({ input: child.stdout }).on('line', (line) => {
      const answer = answerIn(line, id);
      if (answer !== undefined) resolve(answer);
      else if (hasBegun && line !== '') say(1, `${request.node}: ${line}`);
      hasBegun = answer === undefined && (hasBegun || line.endsWith(id));
    });
    child.on('error', (error) => resolve({ error: error.message }));
    child.on('close', (code) => resolve(withoutAnswer(code, complaint)));
    const minutes = LIMITS[request.step];
    if (minutes !== undefined)
      timer = setTimeout(
        () => resolve({ error: `no answer within ${minutes} minutes`, isSilent: true }),
        minutes * 60_000,
      );
  });
  return { outcome: outcome.finally(() => clearTimeout(timer)), end };
}

export function askNode(request: Request): Promise<Outcome> {
  const { outcome, end } = startStep(request);
  return outcome.finally(end);
}

/** `command`: the one that the user has typed. */
export async function tellNode(request: Request, command: string): Promise<void> {
  const { error } = await askNode(request);
  if (error !== undefined)
    throw new SetupError(
      `${request.node}: ${error}\nWhat is done stays so: run '${command}' again to continue.`,
    );
}

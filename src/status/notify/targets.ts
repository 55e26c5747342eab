/** Where notifications go: a mail address, a webhook or a command. */
import { failureOf, startProgram } from '../../program/run-to-end';
import { type Message } from './message';
import { post } from './webhook';

const PATIENCE = 30_000;

/** Undefined if it is none of them. */
export function kindOfTarget(target: string): 'mail' | 'webhook' | 'command' | undefined {
  if (/[\p{Cc}\p{Cf}]/u.test(target) || target !== target.trim()) return undefined;
  if (/^https?:\/\/\S+$/.test(target)) return URL.canParse(target) ? 'webhook' : undefined;
  if (target.startsWith('/')) return 'command';
  return /^\w[\w.+=-]*@\w[\w.-]*$/.test(target) ? 'mail' : undefined;
}

function piped(
  command: readonly string[],
  name: string,
  input: string,
  more = {},
): Promise<string | undefined> {
  const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin`, ...more };
  const child = startProgram(command, {
    stdio: ['pipe', 'ignore', 'pipe'],
    env,
    timeout: PATIENCE,
    killSignal: 'SIGKILL',
  });
  child.stdin?.end(input);
  // A process that it has left behind may keep the pipe open.
  void child.ended.then(() => setTimeout(() => child.stderr?.destroy(), 1000).unref());
  return failureOf(child, name);
}

function mail(to: string, { subject, text }: Message): Promise<string | undefined> {
  const head = [
    `To: ${to}`,
    `Subject: ${subject.replace(/[^ -~]/g, '?')}`,
    'MIME-Version: 1.0',
    'Content-Type: text/plain; charset=utf-8',
    'Auto-Submitted: auto-generated',
  ];
  return piped(['sendmail', '-i', '--', to], 'sendmail', `${head.join('\n')}\n\n${text}`);
}

/** Why it has failed; undefined if it was delivered. */
export async function deliver(target: string, message: Message): Promise<string | undefined> {
  switch (kindOfTarget(target)) {
    case 'mail':
      return mail(target, message);
    case 'webhook':
      return post(target, message, PATIENCE);
    case 'command':
      return piped(['/bin/sh', '-c', target], 'the command', message.text, { SUBJECT: message.subject });
    case undefined:
      return "'# udrbd: notify' names no mail address, webhook or command";
  }
}

/** drbd-proxy-ctl's side of the control socket. */
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { type Environment, trustedSocketExists } from '../../host-files/run-directory';
import { type BackgroundProgram, logTail, startInBackground } from '../../channel/start-daemon';
import { errorCode, errorText } from '../../program/system-error';
import { ProxyError } from '../../options/proxy/proxy-error';
import { proxyLogPath, proxySocketPath, type Reply } from './places';

/** Milliseconds. */
const [PATIENCE, POLL] = [30_000, 20];

/** The reply to one command; undefined if no proxy runs. */
export function ask(directory: string, command: string): Promise<Reply | undefined> {
  const file = proxySocketPath(directory);
  if (!trustedSocketExists(directory, file)) return Promise.resolve(undefined);
  return new Promise((resolve, reject) => {
    const socket = net.connect(file).setEncoding('utf8');
    const fail = (reason: string): void => {
      socket.destroy();
      reject(new ProxyError(`No answer from drbd-proxy at ${file}: ${reason}.`));
    };
    let text = '';
    socket.setTimeout(PATIENCE, () => fail('it is stopped or hangs'));
    socket.on('error', (error) =>
      ['ECONNREFUSED', 'ENOENT'].includes(errorCode(error)) ? resolve(undefined) : fail(errorText(error)),
    );
    socket.on('end', () => fail('it closed the connection; see its log'));
    socket.on('data', (more: string) => {
      text += more;
      if (!text.endsWith('\n')) return;
      socket.destroy();
      resolve(JSON.parse(text) as Reply);
    });
    socket.write(`${command.replaceAll('\n', ' ')}\n`);
  });
}

function proxyProgram(directory: string): BackgroundProgram {
  const launcher = ['..', '../../..']
    .map((up) => path.resolve(__dirname, up, 'bin/drbd-proxy'))
    .find(fs.existsSync);
  if (launcher === undefined) throw new ProxyError('Cannot find drbd-proxy: install udrbd again.');
  return {
    unit: 'drbd-proxy.service',
    command: () => [process.execPath, launcher],
    log: proxyLogPath(directory),
  };
}

/** Starts the proxy, and gives it its first command. */
export async function startAndAsk(directory: string, env: Environment, command: string): Promise<Reply> {
  const program = proxyProgram(directory);
  const started = startInBackground(program, directory, env);
  for (let waited = 0; waited < PATIENCE && started.ended() === undefined; waited += POLL) {
    await new Promise((resolve) => setTimeout(resolve, POLL));
    const reply = await ask(directory, command);
    if (reply !== undefined) return reply;
  }
  throw new ProxyError(
    `drbd-proxy did not start (${started.ended() ?? 'no answer'}):\n${logTail(program.log)}`,
  );
}

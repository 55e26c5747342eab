/** The control socket, which only the proxy's user can open. */
import fs from 'node:fs';
import net from 'node:net';
import { LineReader } from '../../channel/line-reader';
import { type ListeningSocket, listenPrivately } from '../../system/listening-socket';
import { ConnectionLog } from '../log';
import { ProxyError } from '../../options/proxy/proxy-error';
import { type Commands } from './commands';
import { type Reply } from './places';

const LONGEST_COMMAND = 4096;
const log = new ConnectionLog('control socket');

function answer(commands: Commands, line: string): Reply {
  try {
    return { output: commands.run(line) };
  } catch (error) {
    if (!(error instanceof ProxyError)) throw error;
    return { error: error.message };
  }
}

function serve(socket: net.Socket, commands: Commands): void {
  const refuse = (reason: string): void => {
    log.complain(`closed a connection: ${reason}`);
    socket.destroy();
  };
  const lines = new LineReader(LONGEST_COMMAND, (line) => {
    if (socket.destroyed) return;
    if (/[^\P{Cc}\t\r]/u.test(line)) refuse('a command is not text');
    else if (!socket.write(`${JSON.stringify(answer(commands, line))}\n`)) socket.pause();
  });
  socket.on(
    'data',
    (bytes: Buffer) => lines.push(bytes) || refuse(`a command has more than ${LONGEST_COMMAND} bytes`),
  );
  socket.on('drain', () => socket.resume());
  socket.on('error', () => undefined);
}

/** Only for the holder of the lock: it removes what a killed proxy has left. */
export function serveCommands(file: string, commands: Commands): ListeningSocket {
  fs.rmSync(file, { force: true });
  return listenPrivately(file, ({ fd }) =>
    serve(new net.Socket({ fd, readable: true, writable: true }), commands),
  );
}

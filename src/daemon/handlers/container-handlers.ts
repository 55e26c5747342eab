/**
 * Handlers run where the configuration is. For a resource that was configured from a container, the supervisor passes the
 * call to that container, by a socket in the run directory: one connection and one line of JSON each way for a call.
 */
import fs from 'node:fs';
import net from 'node:net';
import { createInterface } from 'node:readline';
import { inContainerFile, socketPath } from '../../host-files/run-directory';
import { asOwnHelper, type HandlerEnd, type HandlerPrograms, type OwnHelper } from './handler-programs';

type Call = readonly [command: string, resource: string, environment: Readonly<Record<string, string>>];

const handlerSocketPath = (directory: string): string => socketPath(directory, 'handlers.sock');

/** Undefined if the connection ends first, or the line is no JSON. */
function firstLine<T>(socket: net.Socket): Promise<T | undefined> {
  return new Promise((resolve) => {
    const none = (): void => resolve(undefined);
    socket.on('error', none).on('close', none);
    const lines = createInterface(socket).on('error', none);
    lines.once('line', (line) => {
      try {
        resolve(JSON.parse(line) as T);
      } catch {
        none();
      }
    });
  });
}

async function askContainer(directory: string, call: Call): Promise<HandlerEnd> {
  const socket = net.connect(handlerSocketPath(directory));
  socket.write(`${JSON.stringify(call)}\n`);
  const end = await firstLine<HandlerEnd>(socket);
  socket.destroy();
  if (end !== undefined) return end;
  const [command, resource] = call;
  process.stderr.write(
    `udrbd-supervisor: no handler ${command} for ${resource}: the container with its configuration does not answer\n`,
  );
  // Only the container knows whether there is a handler, and resyncs must not depend on that container.
  return [0, 0];
}

export function whereConfigured(
  directory: string,
  own: OwnHelper | undefined,
  here: HandlerPrograms,
): HandlerPrograms['run'] {
  return (program, ...call) =>
    asOwnHelper(program, own) !== undefined && fs.existsSync(inContainerFile(directory, call[1]))
      ? askContainer(directory, call)
      : here.run(program, ...call);
}

/** The container's end. It takes the socket over from the container before it. */
export function serveHandlers(own: OwnHelper, programs: HandlerPrograms): net.Server {
  const answer = async (socket: net.Socket): Promise<void> => {
    const call = await firstLine<Call>(socket);
    if (call !== undefined) socket.end(`${JSON.stringify(await programs.run(own.launcher, ...call))}\n`);
    else socket.destroy();
  };
  const file = handlerSocketPath(own.runDirectory);
  fs.rmSync(file, { force: true });
  return net.createServer((socket) => void answer(socket).catch(() => socket.destroy())).listen(file);
}

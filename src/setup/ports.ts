/** TCP ports, tried. Both functions give the system's error code, or undefined if all is well. */
import net from 'node:net';
import { errorCode } from '../program/system-error';

/** Without an address: on all of this machine. */
export function tryToListen(host: string | undefined, port: number): Promise<string | undefined> {
  const server = net.createServer((socket) => socket.destroy());
  return new Promise((resolve) => {
    server.once('error', (error) => resolve(errorCode(error)));
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(undefined)));
  });
}

/** Milliseconds; an unanswered ARP request takes three seconds to fail. */
const PATIENCE = 5000;

export function tryToConnect(from: string, host: string, port: number): Promise<string | undefined> {
  const socket = net.connect({ localAddress: from, host, port, timeout: PATIENCE });
  return new Promise<string | undefined>((resolve) => {
    socket.once('connect', () => resolve(undefined));
    socket.once('timeout', () => resolve('ETIMEDOUT'));
    socket.once('error', (error) => resolve(errorCode(error)));
  }).finally(() => socket.destroy());
}

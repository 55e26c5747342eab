/** Has the daemons of a lab look at their failures again. */
import net from 'node:net';
import { failureSocket } from '../daemon/lab-failures/failure-files';
import { hostState } from './daemons';
import { type LabHost } from './lab-host';

/** The value comes when the daemon has done it, or has ended. */
export function tell(host: LabHost, word: 'look' | 'power-off'): Promise<void> {
  return new Promise((resolve) => {
    const socket = net.connect(failureSocket(host.runDirectory));
    socket.on('connect', () => socket.write(word));
    // Without a daemon there is nobody to tell: the next one reads the files.
    socket.on('error', () => undefined);
    socket.on('close', () => resolve());
    socket.resume();
  });
}

/** One that is stopped cannot answer: `udrbd lab continue` tells it. */
export async function lookAgain(hosts: readonly LabHost[]): Promise<void> {
  await Promise.all(hosts.filter((host) => hostState(host) !== 'stopped').map((host) => tell(host, 'look')));
}

/** Has the daemons of a lab look at their failures again. */
import net from 'node:net';
import { failureSocket, proxyFailureSocket } from '../daemon/lab-failures/failure-files';
import { hostState } from './daemons';
import { type LabHost } from './lab-host';
import { allWorkerFolders } from '../host-files/worker-files';

function tellSocket(file: string, word: string): Promise<void> {
  return new Promise((resolve) => {
    const socket = net.connect(file);
    socket.on('connect', () => socket.write(word));
    // Without a daemon there is nobody to tell: the next one reads the files.
    socket.on('error', () => undefined);
    socket.on('close', () => resolve());
    socket.resume();
  });
}

/** The value comes when the daemon has done it, or has ended. A proxy only ever has to look. */
export async function tell(host: LabHost, word: 'look' | 'power-off'): Promise<void> {
  const proxy = word === 'look' ? tellSocket(proxyFailureSocket(host.runDirectory), word) : undefined;
  const workers = allWorkerFolders(host.runDirectory).map((folder) =>
    tellSocket(failureSocket(folder), word),
  );
  await Promise.all([proxy, ...workers]);
}

/** One that is stopped cannot answer: `udrbd lab continue` tells it. */
export async function lookAgain(hosts: readonly LabHost[]): Promise<void> {
  await Promise.all(hosts.filter((host) => hostState(host) !== 'stopped').map((host) => tell(host, 'look')));
}

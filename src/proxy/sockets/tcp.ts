/** Listening and connecting, with descriptors: Node's own servers would allocate a buffer for every read. */
import fs from 'node:fs';
import { errorCode, errorText } from '../../program/system-error';
import { systemError } from '../../system/libc';
import { boundTcpSocket, ListeningSocket } from '../../system/listening-socket';
import { ipAddress } from '../../system/socket-address';
import { connect, optionOf, prepared } from '../../system/sockets';
import { watchDescriptor } from '../../system/watch-descriptor';
import { ProxyError } from '../../options/proxy/proxy-error';
import { type Address, addressText } from './address';

/** Milliseconds. */
const PATIENCE = 5000;

const ADVICE: Readonly<Record<string, string>> = {
  EADDRINUSE: ' Each inside and outside address needs a port that nothing else uses, not DRBD either.',
  EADDRNOTAVAIL: ' It has to be an address of this machine.',
};
const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'Connection refused',
  ECONNRESET: 'Connection reset by peer',
  EHOSTUNREACH: 'No route to host',
  ENETUNREACH: 'Network is unreachable',
  EPIPE: 'Broken pipe',
  ETIMEDOUT: 'Connection timed out',
};
export const reasonOf = (error: unknown): string => REASONS[errorCode(error)] ?? errorText(error);

/** `what` names the address in the ProxyError. */
export function listenOn(address: Address, what: string, onAccepted: (fd: number) => void): ListeningSocket {
  try {
    return new ListeningSocket(boundTcpSocket(address.host, address.port, true), ({ fd }) => onAccepted(fd));
  } catch (error) {
    const advice = ADVICE[errorCode(error)] ?? '';
    throw new ProxyError(
      `Cannot listen on the ${what} address ${addressText(address)}: ${errorText(error)}.${advice}`,
    );
  }
}

/** The descriptor of a connection from the host of `local`: the other end knows us by that address. */
export async function dial(local: Address, remote: Address): Promise<number> {
  const target = ipAddress(remote.host, remote.port);
  const fd = prepared(boundTcpSocket(local.host, 0, true), (bound) => connect(bound, target));
  return new Promise((resolve, reject) => {
    const settle = (error: Error | undefined): void => {
      clearTimeout(timer);
      watch.close();
      if (error === undefined) return resolve(fd);
      fs.closeSync(fd);
      reject(error);
    };
    const onReady = (): void => {
      const errno = optionOf(fd, 'SO_ERROR');
      settle(errno === 0 ? undefined : systemError(-errno, 'connect'));
    };
    const watch = watchDescriptor(fd, onReady, 'writable');
    const timer = setTimeout(() => settle(new Error('no answer')), PATIENCE);
  });
}

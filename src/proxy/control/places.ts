/** The proxy's files in the run directory of its host. */
import path from 'node:path';
import { socketPath } from '../../host-files/run-directory';

export const proxySocketPath = (directory: string): string => socketPath(directory, 'proxy.sock');
export const proxyPidPath = (directory: string): string => path.join(directory, 'drbd-proxy.pid');
export const proxyLogPath = (directory: string): string => path.join(directory, 'drbd-proxy.log');

/** A client sends a command as a line, and gets this as a line of JSON. */
export type Reply = { readonly output: string } | { readonly error: string };

declare const __UDRBD_VERSION__: string | undefined;
/** LINSTOR's satellite does not start unless each of the three numbers fits in 31 bits, so the build's time follows them. */
export const RELEASE =
  typeof __UDRBD_VERSION__ === 'string' ? __UDRBD_VERSION__.replace(/\d{10,}$/, '0+$&') : 'unknown';

/** The options sndbuf-size and rcvbuf-size on a TCP socket. As with the kernel module, 0 leaves the size to Linux. */
import fs from 'node:fs';
import { type SocketOptions } from '../../engine/ports';
import { openSocket, optionOf, setOption } from '../../system/sockets';

const BUFFERS = [
  { key: 'sndbufSize', name: 'sndbuf-size', option: 'SO_SNDBUF', lock: 1, sysctl: 'net.core.wmem_max' },
  { key: 'rcvbufSize', name: 'rcvbuf-size', option: 'SO_RCVBUF', lock: 2, sysctl: 'net.core.rmem_max' },
] as const;
type BufferOption = (typeof BUFFERS)[number]['option'];

/** Linux doubles what it is told; the kernel module sets the size itself. */
const halved = (bytes: number): number => Math.ceil(bytes / 2);

/** Without CAP_NET_ADMIN Linux silently gives less, and may give less than its own tuning would. So it is tried on another socket. */
function isWithinLimit(option: BufferOption, bytes: number): boolean {
  let trial: number | undefined;
  try {
    trial = openSocket('unix');
    return setOption(trial, option, halved(bytes)) && optionOf(trial, option) >= bytes;
  } catch {
    return false;
  } finally {
    if (trial !== undefined) fs.closeSync(trial);
  }
}

const setSize = (fd: number, option: BufferOption, bytes: number): boolean =>
  setOption(fd, `${option}FORCE`, halved(bytes)) ||
  (isWithinLimit(option, bytes) && setOption(fd, option, halved(bytes)));

/** Returns a warning for each size that could not be set. */
export function setBuffers(fd: number, options: SocketOptions): string[] {
  const warnings: string[] = [];
  let locks = 0;
  for (const { key, name, option, lock, sysctl } of BUFFERS) {
    const bytes = options[key];
    if (bytes === 0) continue;
    if (setSize(fd, option, bytes)) locks |= lock;
    else
      warnings.push(
        `${name} ${bytes} is not used: raise ${sysctl} to ${halved(bytes)}, or give drbdd CAP_NET_ADMIN`,
      );
  }
  // Back to tuning by Linux, for a size that was set before or inherited from a listener (since Linux 5.14).
  setOption(fd, 'SO_BUF_LOCK', locks);
  // The window of a connection that is open does not follow its buffer by itself.
  if ((locks & BUFFERS[1].lock) !== 0) setOption(fd, 'TCP_WINDOW_CLAMP', options.rcvbufSize);
  return warnings;
}

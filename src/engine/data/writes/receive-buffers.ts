/**
 * The data stream is not read while the peer's requests hold more than their share of the host's memory, and the network pushes back.
 * Under protocols A and B no acknowledgement ties the writer to our disk, so there max-buffers limits its writes, too.
 */
import { type Connection } from '../../model/objects';
import { type TimerHandle } from '../../ports';

/** Milliseconds after which one more packet is read anyway, as the kernel module does: the waiting requests may depend on a later packet. */
const PATIENCE = 100;

const isOverLimit = ({ io, options }: Connection): boolean =>
  io.buffers.room < 0 || (options.protocol !== 'C' && io.bufferedBytes > options.maxBuffers * 4096);

export function takeBuffer(connection: Connection, bytes: number, purpose: 'write' | 'read'): void {
  const { io, link } = connection;
  io.buffers.add(bytes);
  if (purpose === 'write') io.bufferedBytes += bytes;
  if (io.bufferPause?.streams.isOver === false || !isOverLimit(connection)) return;
  link.pauseData();
  io.bufferPause?.timer.cancel();
  io.bufferPause = { streams: link.streams, timer: resumeLater(connection) };
}

export function releaseBuffer(connection: Connection, bytes: number, purpose: 'write' | 'read'): void {
  const { io } = connection;
  io.buffers.add(-bytes);
  if (purpose === 'write') io.bufferedBytes -= bytes;
  if (io.bufferPause === undefined) return;
  io.bufferPause.timer.cancel();
  if (isOverLimit(connection)) io.bufferPause.timer = resumeLater(connection);
  else resume(connection);
}

/** While a disk has not completed what it got when the wait began, no packet can help, and each would only take memory. */
function resumeLater(connection: Connection, waited = 0): TimerHandle {
  const { io, resource } = connection;
  return resource.after(PATIENCE, () => {
    const awaitsDisk = resource.devices.some((device) => (device.io.diskWatch?.longestWait ?? 0) > waited);
    if (io.bufferPause === undefined || !awaitsDisk || !isOverLimit(connection)) resume(connection);
    else io.bufferPause.timer = resumeLater(connection, waited + PATIENCE);
  });
}

/** Resumes in a separate task, because a write may finish while a packet is being handled. */
function resume(connection: Connection): void {
  const { io, resource } = connection;
  const streams = io.bufferPause?.streams;
  io.bufferPause = undefined;
  resource.soon(() => streams?.isOver === false && resource.host.actions.resumeReading(connection));
}

/**
 * max-buffers on the receiving side. Under protocols A and B no acknowledgement ties the writer to our disk, so the data stream is not read
 * while more than that waits for the disk, and the network pushes back.
 */
import { type Connection } from '../../model/objects';

/** Milliseconds after which one more packet is read anyway, as the kernel module does: the waiting writes may depend on a later packet. */
const PATIENCE = 100;

const isOverLimit = ({ io, options }: Connection): boolean => io.bufferedBytes > options.maxBuffers * 4096;

export function takeBuffer(connection: Connection, bytes: number): void {
  const { io, link, options } = connection;
  io.bufferedBytes += bytes;
  if (options.protocol === 'C' || !isOverLimit(connection)) return;
  link.pauseData();
  io.bufferPause = { generation: link.generation, timer: resumeLater(connection) };
}

export function releaseBuffer(connection: Connection, bytes: number): void {
  const { io } = connection;
  io.bufferedBytes -= bytes;
  if (io.bufferPause === undefined) return;
  io.bufferPause.timer.cancel();
  if (isOverLimit(connection)) io.bufferPause.timer = resumeLater(connection);
  else resume(connection);
}

const resumeLater = (connection: Connection) => connection.resource.after(PATIENCE, () => resume(connection));

/** Resumes in a separate task, because a write may finish while a packet is being handled. */
function resume(connection: Connection): void {
  const { io, link, resource } = connection;
  const generation = io.bufferPause?.generation;
  io.bufferPause = undefined;
  resource.soon(() => {
    if (generation === link.generation) resource.host.actions.resumeReading(connection);
  });
}

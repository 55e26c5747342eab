/** A module parameter as sysfs has it: a write of what is no value fails. No plain file can do that, so FUSE serves it. */
import fs from 'node:fs';
import { Errno } from '../../engine/ports';
import { FuseChannel, openFuse } from '../block-device/fuse-channel';
import {
  attributesReply,
  decodeRequest,
  emptyRequest,
  initReply,
  Opcode,
  uniqueOf,
  writeReply,
} from '../block-device/fuse-codec';
import { detachMount } from '../../system/mounts';
import { openBody, replyBytes } from '../proc-view/view-codec';

const ENOSYS = 38;
/** What sysfs says of all its files. */
const SIZE = 4096;

export interface Parameter {
  read(): string;
  /** False: refused. */
  write(text: string): boolean;
}

/** Mounts over `file`; the function that is returned takes it away. */
export async function serveParameter(file: string, parameter: Parameter): Promise<() => Promise<void>> {
  const unmount = (): Promise<unknown> => detachMount(file).catch(() => undefined);
  try {
    await fs.promises.appendFile(file, '');
  } catch {
    // The mount of a daemon that was killed.
    await unmount();
  }
  const fd = await openFuse('udrbd-parameter', file, 'rootmode=100600');
  const channel: FuseChannel = new FuseChannel(fd, {
    onRequest: ({ bytes }, from, length) => {
      const reply = replyTo(bytes.subarray(from, from + length), parameter);
      if (reply !== undefined) channel.writeOne(reply);
    },
    together: (action) => action(),
    onEnd: () => undefined,
  });
  return async () => {
    await unmount();
    channel.close();
  };
}

function replyTo(bytes: Buffer, parameter: Parameter): Buffer | undefined {
  const request = emptyRequest();
  if (!decodeRequest(bytes, request)) return replyBytes(uniqueOf(bytes), Errno.EINVAL);
  const { offset, length, data } = request;
  switch (request.opcode) {
    case Opcode.INIT:
      return initReply(request, bytes) ?? replyBytes(request, Errno.EIO);
    case Opcode.GETATTR:
    case Opcode.SETATTR:
      return attributesReply(request, SIZE);
    case Opcode.OPEN:
      return replyBytes(request, 0, openBody(0));
    case Opcode.READ:
      return replyBytes(request, 0, Buffer.from(`${parameter.read()}\n`).subarray(offset, offset + length));
    case Opcode.WRITE:
      return parameter.write(new TextDecoder().decode(data).trimEnd())
        ? writeReply(request, length)
        : replyBytes(request, Errno.EINVAL);
    case Opcode.FORGET:
    case Opcode.BATCH_FORGET:
    case Opcode.INTERRUPT:
      return undefined;
    default:
      return replyBytes(request, ENOSYS);
  }
}

/** Unix sockets that keep the bounds of short messages, each of which may carry a descriptor. */
import fs from 'node:fs';
import { machineWords } from './descriptors';
import { cFunction, checked, ffi } from './libc';
import { unixAddress } from './socket-address';
import { bind, connect, Family, listen, prepared } from './sockets';

const [SOCK_DGRAM, SOCK_SEQPACKET, SOCK_NONBLOCK, SOCK_CLOEXEC] = [2, 5, 0x800, 0x80000];
const [MSG_DONTWAIT, MSG_NOSIGNAL, MSG_CMSG_CLOEXEC] = [0x40, 0x4000, 0x40000000];
const [SOL_SOCKET, SCM_RIGHTS] = [1, 1];
const [EINTR, EAGAIN, ECONNRESET] = [4, 11, 104];
/** Bytes. */
export const LONGEST_MESSAGE = 1024;

const socket = cFunction<[number, number, number]>('int socket(int, int, int)');
const accept4 = cFunction<[number, null, null, number]>('int accept4(int, void *, void *, int)');
const sendmsg = cFunction<[number, ArrayBufferView, number]>('intptr_t sendmsg(int, void *, int)');
const recvmsg = cFunction<[number, ArrayBufferView, number]>('intptr_t recvmsg(int, void *, int)');

export interface Message {
  readonly text: string;
  readonly fd?: number | undefined;
}

type Mode = 'wait' | 'now';

export function openForMessages(mode: Mode = 'wait'): number {
  const flags = SOCK_CLOEXEC | (mode === 'now' ? SOCK_NONBLOCK : 0);
  return checked(socket(Family.unix, SOCK_SEQPACKET | flags, 0), 'socket');
}

export const listenForMessages = (file: string): number =>
  prepared(openForMessages(), (fd) => {
    bind(fd, unixAddress(file));
    listen(fd, 16);
  });
export const connectForMessages = (file: string, mode?: Mode): number =>
  prepared(openForMessages(mode), (fd) => connect(fd, unixAddress(file)));
/** The connection, or a negative errno. */
export const acceptForMessages = (listening: number): number => accept4(listening, null, null, SOCK_CLOEXEC);

/** A struct msghdr at the beginning of one buffer, followed by what it points to: iovec, cmsghdr and text. */
class Envelope {
  private readonly word = machineWords([0]).byteLength;
  private readonly control = 9 * this.word;
  private readonly controlBytes = this.word + 12;
  private readonly textAt = 16 * this.word;
  readonly bytes = Buffer.alloc(this.textAt + LONGEST_MESSAGE);
  /** Level, type and descriptor. */
  private readonly rights = new Int32Array(this.bytes.buffer, this.control + this.word, 3);

  /** Without a message: to receive one. */
  constructor(message?: Message) {
    const { word, control, controlBytes, textAt, bytes } = this;
    const at = (offset: number): bigint => ffi().address(bytes) + BigInt(offset);
    const length = message === undefined ? LONGEST_MESSAGE : bytes.write(message.text, textAt);
    const hasRights = message === undefined || message.fd !== undefined;
    const header = [0, 0, at(7 * word), 1, hasRights ? at(control) : 0, hasRights ? controlBytes : 0, 0];
    bytes.set(new Uint8Array(machineWords([...header, at(textAt), length, controlBytes]).buffer));
    if (message?.fd !== undefined) this.rights.set([SOL_SOCKET, SCM_RIGHTS, message.fd]);
  }
  received(length: number): Message {
    const [, type, fd] = this.rights;
    const text = this.bytes.toString('utf8', this.textAt, this.textAt + length);
    return { text, fd: type === SCM_RIGHTS ? fd : undefined };
  }
}

/** The length, or a negative errno. */
export const sendMessage = (fd: number, message: Message, mode: Mode): number =>
  sendmsg(fd, new Envelope(message).bytes, MSG_NOSIGNAL | (mode === 'now' ? MSG_DONTWAIT : 0));

function receive(fd: number, flags: number): Message | number {
  for (;;) {
    const envelope = new Envelope();
    const length = recvmsg(fd, envelope.bytes, MSG_CMSG_CLOEXEC | flags);
    // That the other end has left messages unread is told once, ahead of those that it has sent.
    if (length !== -EINTR && length !== -ECONNRESET) return length > 0 ? envelope.received(length) : length;
  }
}
/** Blocks until one is there. Undefined at the end of the connection. */
export function receiveMessage(fd: number): Message | undefined {
  const result = receive(fd, 0);
  return typeof result === 'number' ? undefined : result;
}
/** The same without waiting. */
export function receiveNow(fd: number): Message | 'none' | undefined {
  const result = receive(fd, MSG_DONTWAIT);
  if (typeof result !== 'number') return result;
  return result === -EAGAIN ? 'none' : undefined;
}

export function sendDatagram(name: string, text: string): void {
  const fd = checked(socket(Family.unix, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), 'socket');
  try {
    connect(fd, unixAddress(name));
    fs.writeSync(fd, text);
  } finally {
    fs.closeSync(fd);
  }
}

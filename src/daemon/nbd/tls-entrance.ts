/**
 * What a client may say before it is encrypted: only that it wants to be (NBD_OPT_STARTTLS, "FORCEDTLS"). What has come
 * together with that is not read as encrypted: somebody in between could have added it.
 */
import { type Socket } from 'node:net';
import tls from 'node:tls';
import { errorMessage } from '../../program/system-error';
import {
  HandshakeFlag,
  MAX_OPTION,
  NBD_MAGIC,
  Option,
  OPTION_MAGIC,
  OPTION_REPLY_MAGIC,
  OptionReply,
} from './protocol';
import { type TlsKeys } from './tls-settings';

const HEADER = 16;
const FLAGS = 4;

function greeting(): Buffer {
  const bytes = Buffer.alloc(18);
  bytes.writeBigUInt64BE(NBD_MAGIC);
  bytes.writeBigUInt64BE(OPTION_MAGIC, 8);
  bytes.writeUInt16BE(HandshakeFlag.FIXED_NEWSTYLE | HandshakeFlag.NO_ZEROES, 16);
  return bytes;
}

function reply(option: number, type: number, reason = ''): Buffer {
  const head = Buffer.alloc(20);
  head.writeBigUInt64BE(OPTION_REPLY_MAGIC);
  head.writeUInt32BE(option, 8);
  head.writeUInt32BE(type, 12);
  head.writeUInt32BE(Buffer.byteLength(reason), 16);
  return Buffer.concat([head, Buffer.from(reason)]);
}

/** Is given the encrypted stream and the flags that the client had sent. */
export type OnSecure = (stream: tls.TLSSocket, clientFlags: number) => void;

export class TlsEntrance {
  constructor(
    private readonly keys: TlsKeys,
    private readonly onSecure: OnSecure,
    private readonly onRefused: (address: string, reason: string) => void,
  ) {}

  /** A server for each client: it has the keys of this moment, and no earlier session to resume. */
  private shakeHands(socket: Socket, flags: number, onLeft: () => void): void {
    const address = socket.remoteAddress ?? 'that is gone';
    const refuse = (error: unknown, stream: Socket): void => {
      this.onRefused(address, errorMessage(error));
      stream.destroy();
    };
    try {
      const server = tls.createServer(this.keys(), (stream) => {
        stream.on('error', () => undefined);
        onLeft();
        this.onSecure(stream, flags);
      });
      server.on('tlsClientError', (error, stream) => refuse(stream.authorizationError ?? error, stream));
      server.emit('connection', socket);
    } catch (error) {
      refuse(error, socket);
    }
  }

  /** A new connection, from which nothing was read. `onLeft`: it is encrypted, or gone. */
  accept(socket: Socket, onLeft: () => void): void {
    socket.on('close', onLeft);
    let text = Buffer.alloc(0);
    let flags: number | undefined;
    const onData = (bytes: Buffer): void => {
      text = Buffer.concat([text, bytes]);
      if (flags === undefined && text.length >= FLAGS) {
        flags = text.readUInt32BE();
        text = text.subarray(FLAGS);
      }
      while (flags !== undefined && text.length >= HEADER && !socket.destroyed) {
        const option = text.readUInt32BE(8);
        const length = text.readUInt32BE(12);
        if (text.readBigUInt64BE() !== OPTION_MAGIC || length > MAX_OPTION) return void socket.destroy();
        if (text.length < HEADER + length) return;
        text = text.subarray(HEADER + length);
        if (option === Option.STARTTLS && length === 0 && text.length === 0) {
          socket.off('data', onData);
          socket.pause();
          const clientFlags = flags;
          socket.write(reply(option, OptionReply.ACK), () => this.shakeHands(socket, clientFlags, onLeft));
          return;
        }
        answer(socket, option);
      }
    };
    socket.on('data', onData);
    socket.write(greeting());
    socket.resume();
  }
}

function answer(socket: Socket, option: number): void {
  if (option === Option.EXPORT_NAME || option === Option.STARTTLS) socket.destroy();
  else if (option === Option.ABORT) socket.end(reply(option, OptionReply.ACK));
  else socket.write(reply(option, OptionReply.ERR_TLS_REQD, 'this server requires TLS'));
}

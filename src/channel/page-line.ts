/**
 * The connection on which drbd-proxy lends pages to the drbdd of its host. In their order, the messages are:
 *
 *   drbdd  the name of its TCP connection. A proxy that has no such data stream closes the line
 *   proxy  numbers of pages to fill, again and again, with NEW before those that drbdd has not had since they got
 *          their memory. The first message carries the page file
 *   drbdd  how many bytes it has sent by TCP; all further ones are in the pages
 *   drbdd  WAKE_UP, when a page's word asks for that
 *
 * drbdd closes the line when it writes to no page any more.
 */
import fs from 'node:fs';
import type net from 'node:net';
import { type Message, receiveMessage, sendMessage } from '../system/message-socket';
import { isReadable } from '../system/poll';
import { networkNamespaceOf } from '../system/sockets';
import { type DescriptorWatch, watchDescriptor } from '../system/watch-descriptor';
import { socketPath } from '../host-files/run-directory';

/** Of the messages and of the page file. Programs that differ in it go on with TCP. */
const VERSION = 1;
export const [NEW, WAKE_UP] = ['+', 'wake up'];

export const pageSocketPath = (directory: string): string => socketPath(directory, 'pages.sock');

/** The same at both ends of a TCP connection within one network namespace, and for no other connection. */
export function connectionName(fd: number, socket: net.Socket): string | undefined {
  if (socket.destroyed || socket.remotePort === undefined) return undefined;
  const namespace = networkNamespaceOf(fd);
  const ends = [`${socket.localAddress} ${socket.localPort}`, `${socket.remoteAddress} ${socket.remotePort}`];
  return namespace === undefined ? undefined : [VERSION, namespace, ...ends.sort()].join(' ');
}

export interface LineListener {
  onMessage(message: Message): void;
  /** Not after `close`. */
  onLineClosed(): void;
}

export class PageLine {
  private watch: DescriptorWatch | undefined;

  /** Takes over `fd`. */
  constructor(
    private readonly fd: number,
    public listener: LineListener,
  ) {
    this.watch = watchDescriptor(fd, () => this.receive());
  }

  /** Never waits. False if the other end is gone, or has left hundreds of messages unread. */
  send(message: Message): boolean {
    return this.watch !== undefined && sendMessage(this.fd, message, 'now') > 0;
  }
  /** Tells the listener the next message, if one has come. */
  receive(): void {
    if (this.watch === undefined || !isReadable(this.fd, 0)) return;
    const message = receiveMessage(this.fd);
    if (message !== undefined) return this.listener.onMessage(message);
    this.close();
    this.listener.onLineClosed();
  }
  close(): void {
    if (this.watch === undefined) return;
    this.watch.close();
    this.watch = undefined;
    fs.closeSync(this.fd);
  }
}

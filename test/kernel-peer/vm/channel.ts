/** A socket to QEMU that answers one request at a time. */
import { type Duplex } from 'node:stream';

/** Cuts the first answer off the text that has arrived: the answer and its length, or undefined if it is incomplete. */
export type Framing<T> = (text: string) => readonly [answer: T, length: number] | undefined;

export class Channel<T> {
  private arrived = '';
  private wake = (): void => undefined;

  constructor(
    private readonly socket: Duplex,
    private readonly framing: Framing<T>,
  ) {
    socket.setEncoding('utf8');
    socket.on('data', (text: string) => {
      this.arrived += text;
      this.wake();
    });
    socket.on('error', () => undefined).on('close', () => this.wake());
  }
  ask(line: string): Promise<T> {
    this.socket.write(`${line}\n`);
    return this.next();
  }
  async next(): Promise<T> {
    for (;;) {
      const framed = this.framing(this.arrived);
      if (framed !== undefined) {
        this.arrived = this.arrived.slice(framed[1]);
        return framed[0];
      }
      if (this.socket.destroyed) throw new Error('the machine is off');
      await new Promise<void>((resolve) => (this.wake = resolve));
    }
  }
}

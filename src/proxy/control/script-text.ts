/** A script for drbd-proxy-ctl as editors leave it: UTF-8, or UTF-16 with a byte order mark. */
import { TextDecoder } from 'node:util';

function encodingOf([first, second]: Buffer): string {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}

/** Piece by piece, for a program may wait for the answer to one command before it writes the next. */
export async function* scriptText(input: AsyncIterable<Buffer> | Iterable<Buffer>): AsyncGenerator<string> {
  let decoder: TextDecoder | undefined;
  let start = Buffer.alloc(0);
  for await (const piece of input) {
    const bytes = decoder === undefined ? (start = Buffer.concat([start, piece])) : piece;
    if (decoder === undefined && bytes.length < 2) continue;
    decoder ??= new TextDecoder(encodingOf(bytes));
    yield decoder.decode(bytes, { stream: true });
  }
  yield decoder?.decode() ?? start.toString();
}

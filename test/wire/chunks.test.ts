import { type ChunkPiece, ChunkReader } from '../../src/wire/chunks';

const bytes = Buffer.from(
  '00000001 00000003 616263 00000002 00000000 fffffffe 00000002 6465'.replaceAll(' ', ''),
  'hex',
);

test.each([1, 3, 8, 11, bytes.length])('chunks that arrive %i bytes at a time', (step) => {
  const reader = new ChunkReader();
  const pieces: ChunkPiece[] = [];
  for (let at = 0; at < bytes.length; at += step) reader.read(bytes.subarray(at, at + step), pieces);
  const text = pieces.map(
    (piece) => Buffer.from(piece.bytes).toString() + (piece.isLast ? `:${piece.sequence} ` : ''),
  );
  expect(text.join('')).toBe('abc:1 :2 de:4294967294 ');
});

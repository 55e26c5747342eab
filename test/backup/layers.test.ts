/** Our reader of qcow2 files against QEMU's. */
import fs from 'node:fs';
import path from 'node:path';
import * as fc from 'fast-check';
import { Layers } from '../../src/backup/chain/layers';
import { createImage } from '../../src/backup/chain/qcow2';
import { withPrograms } from '../programs';
import { run, Storage } from '../storage';

const MiB = 1 << 20;
const storage = new Storage();
afterEach(() => storage.clear());

withPrograms('qemu-img', 'qemu-io')(
  'a chain that grows, with data and zeros over each other, reads as in QEMU',
  async () => {
    const folder = storage.folder();
    const write = fc.record({
      at: fc.nat(9 * 2048),
      sectors: fc.integer({ min: 1, max: 2000 }),
      isZero: fc.boolean(),
    });
    let top: string | undefined;
    const drawn = await fc.sample(fc.array(write, { minLength: 8, maxLength: 12 }), { seed: 1, numRuns: 6 });
    for (const [index, writes] of drawn.entries()) {
      const [file, size] = [path.join(folder, `${index}.qcow2`), 10 * MiB + index * 5 * 512];
      createImage(file, size, top);
      const commands = writes.map(
        ({ at, sectors, isZero }) =>
          `write ${isZero ? '-z' : `-P ${index + 1}`} ${at * 512} ${sectors * 512}`,
      );
      run(
        'qemu-io',
        '-t',
        'unsafe',
        ...[...commands, `write -P 9 ${size - 512} 512`].flatMap((one) => ['-c', one]),
        file,
      );
      top = file;
    }
    run('qemu-img', 'convert', top ?? '', `${folder}/raw`);
    const expected = fs.readFileSync(`${folder}/raw`);
    using image = new Layers(top ?? '');
    const pieced = Buffer.alloc(expected.length);
    for (const { offset, length } of image.pieces(0, expected.length))
      image.read(offset, pieced.subarray(offset, offset + length));
    expect(pieced.equals(expected)).toBe(true);
    expect(image.read(512, Buffer.alloc(expected.length - 512, 7)).equals(expected.subarray(512))).toBe(true);
  },
);

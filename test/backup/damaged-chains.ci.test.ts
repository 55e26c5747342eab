/** Chains that qemu-io has written, larger than the slice that one backup reads back. */
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { checkBasis } from '../../src/backup/chain/basis';
import { BlockSums } from '../../src/backup/chain/block-sums';
import { Chain } from '../../src/backup/chain/chain';
import { checkChain } from '../../src/backup/chain/check-chain';
import { keepPoints } from '../../src/backup/chain/keep';
import { createImage } from '../../src/backup/chain/qcow2';
import { problemOf } from '../../src/backup/chain/read-points';
import { Checksum } from '../../src/backup/checksum';
import { Window } from '../../src/backup/pieces';
import { withPrograms } from '../programs';
import { Storage } from '../storage';

const [BLOCK, MiB] = [4096, 1 << 20];
const SIZE = 192 * MiB;
const withQemu = withPrograms('qemu-img', 'qemu-io', 'qemu-nbd');
const storage = new Storage();
afterEach(() => storage.clear());

/** Each point fills the block at that MiB with its number; `full` begins anew. */
function chainOf(...steps: readonly (number | 'full')[]): Chain {
  const [chain, blocks] = [new Chain(storage.folder()), new Map<number, number>()];
  for (const [index, step] of steps.entries()) {
    const [before, point] = [chain.points().at(-1), chain.nextPoint('2026-01-01T00:00:00.000Z')];
    const [file, checksum] = [chain.imageOf(point, 0), new Checksum()];
    const backing = before === undefined || step === 'full' ? undefined : chain.imageOf(before, 0);
    if (step === 'full') blocks.clear();
    const at = step === 'full' ? 0 : step;
    blocks.set(at, index + 1);
    createImage(file, SIZE, backing);
    execFileSync('qemu-io', ['-t', 'unsafe', '-c', `write -P ${101 + index} ${at}M 4k`, file]);
    for (const [place, number] of blocks) checksum.add(place * MiB, Buffer.alloc(BLOCK, 100 + number));
    const link = { isFull: backing === undefined, checkpoint: '', fileBytes: fs.statSync(file).size };
    const state = { role: '', disk: '', currentUuid: '', warnings: [], contents: { text: '' } };
    const volume = { volume: 0, size: SIZE, sectorSize: 512, checksum: checksum.text, link, ...state };
    chain.put(point, { resource: 'r0', host: '', time: '', configuration: '', volumes: [volume] });
  }
  return chain;
}

function damage(chain: Chain, number: number): void {
  const file = chain.imageOf(chain.points()[number - 1] ?? '', 0);
  const bytes = fs.readFileSync(file);
  bytes[bytes.indexOf(Buffer.alloc(BLOCK, 100 + number))] = 0;
  fs.writeFileSync(file, bytes);
}
const numbers = (points: readonly string[]): number[] => points.map((point) => Number.parseInt(point, 10));

withQemu.each<[string, (number | 'full')[], number, number, number[], number[]]>([
  ['the next point', [0, 1, 2], 2, 2, [1, 2, 3], [2, 3]],
  ['a later full one', [0, 1, 'full'], 3, 1, [2, 3], [3]],
  ['a point between, in a block that was replaced', [0, 1, 1], 2, 1, [3], []],
  ['the base, in a block that was replaced', [0, 0], 1, 1, [2], []],
])(
  '--keep gives up no good point for a bad one, with damage in %s',
  async (_, steps, hurt, keep, left, bad) => {
    const chain = chainOf(...steps);
    damage(chain, hurt);
    await keepPoints(chain, keep, () => undefined);
    expect(numbers(chain.points())).toEqual(left);
    expect(numbers(chain.points().filter((point) => chain.damageOf(point) !== undefined))).toEqual(bad);
    expect(numbers(await checkChain(chain))).toEqual(bad);
  },
);

withQemu(
  'backups read back each slice in turn, and all if the sums of the blocks are not those of the point',
  async () => {
    const chain = chainOf(130, 1, 2);
    const file = path.join(chain.folder, 'sums');
    const check = (number: number): Promise<string | undefined> => {
      const [point = '', sums] = [chain.points()[number - 1], new BlockSums(file)];
      return problemOf(async () => {
        for (const volume of chain.describe(point).volumes) await checkBasis(chain, point, volume, sums);
      }).finally(() => sums.save());
    };
    expect(await check(3)).toBeUndefined();
    damage(chain, 1);
    // The third point has the first slice read, and the second one the last.
    expect(await check(3)).toBeUndefined();
    expect(await check(1)).toMatch(/is damaged/);
    fs.rmSync(file);
    const sums = new BlockSums(file);
    sums.put(MiB, Buffer.alloc(BLOCK, 102));
    sums.put(130 * MiB, Buffer.alloc(BLOCK, 101));
    sums.save();
    expect(sums.checksum.text).toBe(chain.describe(chain.points()[1] ?? '').volumes[0]?.checksum);
    expect(await check(2)).toMatch(/is damaged/);
  },
);

withQemu.each([
  ['qemu-img', 'kill -9 $$', 'qemu-img was ended by SIGKILL'],
  ['qemu-nbd', 'kill -9 $$', 'qemu-nbd was ended by SIGKILL'],
  ['qemu-img', 'echo "$*: Cannot allocate memory" >&2; exit 1', 'Cannot allocate memory'],
])('a check judges no point if %s does this: %s', (program, script, message) => {
  const [chain, programs] = [chainOf(0, 1), storage.folder()];
  chain.noteDamage(chain.latest(), 'found earlier');
  fs.writeFileSync(path.join(programs, program), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const { status, stderr } = spawnSync(
    path.join(__dirname, '../../bin/udrbd'),
    ['backup', '--check', chain.folder],
    {
      env: { ...process.env, PATH: `${programs}:${process.env.PATH}` },
      encoding: 'utf8',
    },
  );
  expect(chain.points().map((point) => chain.damageOf(point))).toEqual([undefined, 'found earlier']);
  expect([status, stderr]).toEqual([1, expect.stringContaining(message)]);
});

withQemu('a file that qemu does not recognise is damaged', async () => {
  const chain = chainOf(0, 1);
  fs.writeFileSync(chain.imageOf(chain.latest(), 0), 'none', { flag: 'r+' });
  expect(numbers(await checkChain(chain))).toEqual([2]);
});

test('pieces of any length that are under way share no memory', async () => {
  const window = new Window();
  let [intact, under, most] = [0, 0, 0];
  for (let count = 0; count < 900; count++) {
    const length = count < 600 ? 8192 : ([MiB, 512, 0, MiB - BLOCK, 70_000][count % 5] ?? 0);
    await window.add(length, async (memory) => {
      most = Math.max(most, ++under);
      memory.fill(count);
      await new Promise(setImmediate);
      if (Buffer.alloc(length, count).equals(memory)) intact++;
      under--;
    });
  }
  await window.drain();
  expect([intact, most]).toEqual([900, 256]);
});

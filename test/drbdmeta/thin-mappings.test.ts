/** cbt-dump with the mappings of a thin pool, as `thin_dump` prints them. */
import fs from 'node:fs';
import { runHere, ScratchHost } from './scratch-host';

const scratch = new ScratchHost();
afterAll(() => scratch.remove());
const run = (...words: readonly string[]) =>
  runHere(scratch, ['--force', '-', 'v09', 'disk.img', 'internal', ...words]);
beforeAll(async () => {
  scratch.blank('disk.img', 16 << 20);
  await run('create-md', '1', '--effective-size=1M');
});

const MAPPINGS = `<superblock uuid="" time="1" transaction="2" flags="0" version="2" data_block_size="128" nr_data_blocks="9">
  <device dev_id="1" mapped_blocks="4" transaction="0" creation_time="0" snap_time="1">
    <range_mapping origin_begin="1" data_begin="0" length="2" time="0"/>
    <single_mapping origin_block="3" data_block="7" time="0"/>
    <single_mapping origin_block="15" data_block="8" time="0"/>
  </device>
</superblock>
`;
function dumpWith(mappings: string) {
  fs.writeFileSync(scratch.file('thin.xml'), mappings);
  return run('cbt-dump', '--mode=zero', '--thin-dump=thin.xml');
}

test('what the pool has not mapped is zero', async () => {
  const extents = [
    [0, 1, true],
    [1, 3, false],
    [4, 11, true],
    [15, 1, false],
  ] as const;
  expect(JSON.parse((await dumpWith(MAPPINGS)).stdout).extents).toEqual(
    extents.map(([block, blocks, zero]) => ({ start: block * 65536, length: blocks * 65536, zero })),
  );
});

test.each([
  ['shared mappings', MAPPINGS.replace('<single_mapping', '<ref name="3"/>\n$&')],
  ['mappings out of order', MAPPINGS.replace('"15"', '"2"')],
  ['a pool that needs a check', MAPPINGS.replace('flags="0"', 'flags="1"')],
  ['no end', MAPPINGS.replace(/\n *<\/device>[^]*/, '')],
])('with %s nothing is called zero', async (_, mappings) => {
  expect(await dumpWith(mappings)).toMatchObject({ status: 20, stdout: '' });
});

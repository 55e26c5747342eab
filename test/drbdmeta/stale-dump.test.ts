/** restore-md of a dump that was made before the disk was used again. */
import fs from 'node:fs';
import { runHere, ScratchHost } from './scratch-host';

const scratch = new ScratchHost();
afterAll(() => scratch.remove());

const drbdmeta = (...words: string[]) =>
  runHere(scratch, ['--force', '-', 'v09', 'disk.img', 'internal', ...words]);
const restore = (dump: string, ...options: string[]) => {
  fs.writeFileSync(scratch.file('dump.txt'), dump);
  return drbdmeta('restore-md', ...options, 'dump.txt');
};

const GIB = 2 ** 30;
/** 64 bits each. The bitmap is read in several pieces, and with 31 slots the dump is collected in several. */
const WORDS = 300_000;
const [NONE, OLD, NEW] = ['0x0000000000000000', '0x1111111111111110', '0x2222222222222220'];

interface State {
  current?: string;
  peerUuid?: string;
  flags?: string;
  device?: string;
  node?: number;
  /** For each of the three slots: the one word that has bits, and these. The peer has slot 1. */
  marks?: (readonly [number, number] | undefined)[];
}

let blank = '';
beforeAll(async () => {
  scratch.blank('disk.img', 100 * GIB);
  await drbdmeta('create-md', '3');
  blank = (await drbdmeta('dump-md')).stdout.replace(/^bitmap\[[^]*/m, '');
});

const word = (bits: number) => `0x${bits.toString(16).padStart(16, '0')};`;
function dumpOf({
  current = OLD,
  peerUuid = NONE,
  flags = '80',
  device = '7',
  node = 0,
  marks = [],
}: State): string {
  const bitmaps = [0, 1, 2].map((slot) => {
    const [at, bits] = marks[slot] ?? [1, 0];
    return `bitmap[${slot}] { ${at} times ${word(0)} ${word(bits)} ${WORDS - at - 1} times ${word(0)} }\n`;
  });
  const header = blank
    .replace(/^current-uuid .*\nflags .*/m, `current-uuid ${current};\nflags 0x000000${flags};`)
    .replace(/^device-uuid .*/m, `device-uuid ${word(Number(device))}`)
    .replace(/^node-id .*/m, `node-id ${node};`)
    .replace(/^la-size-sect .*/m, `la-size-sect ${WORDS * 64 * 8};`)
    .replace(/(peer\[1\] \{\s*bitmap-index) -1;(\s*bitmap-uuid) \w+/, `$1 1;$2 ${peerUuid}`);
  return header + bitmaps.join('');
}
async function putInPlace(state: State): Promise<void> {
  await drbdmeta('wipe-md');
  expect(await restore(dumpOf(state))).toMatchObject({ status: 0 });
}

const late = [WORDS - 2, 0b11] as const;
const peerAway = { current: NEW, peerUuid: OLD, marks: [undefined, late] };

test.each<[string, State, State, string]>([
  ['the peer has left since', {}, { current: NEW, peerUuid: OLD }, 'a newer current UUID'],
  [
    'the peer was away then too',
    { ...peerAway, marks: [undefined, [late[0], 0b01]] },
    peerAway,
    'more blocks',
  ],
  [
    'it has as many bits, for other blocks',
    { ...peerAway, marks: [undefined, [5, 0b11]] },
    peerAway,
    'more blocks',
  ],
  ['only a future peer would miss the writes', {}, { marks: [late] }, 'more blocks'],
  ["it is the peer's, which has left since", { device: '8', node: 2 }, peerAway, 'a newer current UUID'],
  [
    "it is the peer's, and this node has crashed",
    { device: '8', node: 2 },
    { flags: '02' },
    'crashed as Primary',
  ],
  ['the disk was outdated', { flags: '91' }, { flags: '81' }, 'Outdated or Inconsistent'],
  ['the disk was invalidated', { flags: '91' }, { flags: '80' }, 'Outdated or Inconsistent'],
  ['the writes are only in the activity log', {}, { flags: '02' }, 'crashed as Primary'],
])('a dump is refused, and changes nothing, if %s', async (_, then, now, reason) => {
  await putInPlace(now);
  const refusal = { status: 10, changes: 0, stderr: expect.stringContaining(reason) };
  expect(await restore(dumpOf(then))).toMatchObject(refusal);
  expect(await restore(dumpOf(then), '--max-peers=31')).toMatchObject(refusal);
  await drbdmeta('wipe-md');
  expect(await restore(dumpOf(then))).toMatchObject({ status: 0 });
});

test.each<[string, State, string[]]>([
  ['the present dump', peerAway, []],
  ['the present dump, with more slots', peerAway, ['--max-peers=31']],
  ["the present dump, with only the peer's slot", peerAway, ['--max-peers=1']],
  ['a dump with more bits', { ...peerAway, marks: [late, [late[0], 0b111]] }, []],
  ['a dump with a UUID that was set by hand', { ...peerAway, current: '0x3333333333333330' }, []],
  ['a dump of another resource', { device: '8', current: '0x4444444444444440' }, []],
])('%s is restored', async (_, state, options) => {
  await putInPlace(peerAway);
  expect(await restore(dumpOf(state), ...options)).toMatchObject({ status: 0 });
});

/** DRBD 8.4's comparison of UUIDs (engine.md 18.1). */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  byDiskStates,
  compareUuids84,
  type Comparison84,
  mirrored,
  type Node84,
  resultNumber,
  SYNC_UUID_STEP,
} from '../../../src/engine/drbd84/compare-uuids';

function node(
  [current = 0n, bitmap = 0n, history0 = 0n, history1 = 0n]: readonly bigint[],
  more: Partial<Node84> = {},
): Node84 {
  return {
    current,
    bitmap,
    history0,
    history1,
    dirtyBits: 0,
    flags: 0n,
    isPrimary: false,
    isInconsistent: false,
    ...more,
  };
}
const between = (self: Node84, peer: Node84, more: Partial<Comparison84> = {}): Comparison84 => ({
  self,
  peer,
  protocol: 101,
  features: 0xf,
  resolveConflicts: false,
  ...more,
});
function decided(comparison: Comparison84): [result: number, rule: number] {
  const { rule, strategy } = compareUuids84(comparison);
  return [resultNumber(strategy), rule];
}

interface Recorded {
  readonly self: string;
  readonly selfFlags: number;
  readonly peer: string;
  readonly peerFlags: number;
  readonly result: number;
  readonly rule: number;
}

test('all 89 comparisons that recorded kernels logged come out the same', () => {
  const recorded = readFileSync(
    join(__dirname, '../../../fixtures/engine/handshake-decisions-84.jsonl'),
    'utf8',
  )
    .trim()
    .split('\n')
    .map((line): Recorded => JSON.parse(line));
  const logged = (uuids: string, flags: number): Node84 =>
    node(
      uuids.split(':').map((hex) => BigInt(`0x${hex}`)),
      { flags: BigInt(flags) },
    );
  // The kernel logs its own flags as 0. The other node's line shows them.
  const flagsOf = ({ self, peer }: Recorded): number =>
    recorded.find(
      (other) => other.self === peer && other.peer === self && other.rule === 40 && other.result < 0,
    )?.peerFlags ?? 0;
  expect(recorded).toHaveLength(89);
  for (const one of recorded) {
    const self = logged(one.self, one.result > 0 ? flagsOf(one) : 0);
    expect(decided(between(self, logged(one.peer, one.peerFlags)))).toEqual([one.result, one.rule]);
  }
});

const [A, B, C, D] = [0xa0n, 0xb0n, 0xc0n, 0xd0n];
const SYNC = A + SYNC_UUID_STEP;
const crashed = { flags: 2n };

test.each<[string, Node84, Node84, [number, number], [number, number]]>([
  ['a new disk', node([A]), node([4n]), [2, 30], [-2, 20]],
  ['the same UUID, apart from the bit of a Primary', node([A | 1n]), node([A]), [0, 40], [0, 40]],
  ['a source that missed the end', node([B, SYNC, A]), node([B, 0n, SYNC, A]), [1, 34], [-1, 35]],
  ['a bitmap UUID on one side', node([B, B]), node([B]), [1, 36], [-1, 37]],
  ['a crashed Primary', node([A], crashed), node([A]), [1, 40], [-1, 40]],
  ['two crashed Primaries', node([A], crashed), node([A], crashed), [1, 40], [-1, 40]],
  ['a Primary beside a crashed one', node([A], { isPrimary: true }), node([A], crashed), [1, 41], [-1, 41]],
  ['newer data', node([B, A]), node([A]), [1, 70], [-1, 50]],
  ['a lost P_SYNC_UUID', node([B, SYNC, A]), node([A]), [1, 71], [-1, 51]],
  ['a restored disk', node([C, 0n, B, A]), node([A]), [2, 80], [-2, 60]],
  ['a split brain', node([B, A]), node([C, A]), [100, 90], [100, 90]],
  ['an old split brain', node([B, 0n, A, 2n]), node([C, 0n, D, A]), [-100, 100], [-100, 100]],
  ['unrelated data', node([B, 0n, A, 2n]), node([C, 0n, D, 6n]), [-1000, 100], [-1000, 100]],
])('%s', (_name, self, peer, ours, theirs) => {
  expect(decided(between(self, peer))).toEqual(ours);
  expect(decided(mirrored(between(self, peer)))).toEqual(theirs);
});

test('before protocol 96 a lost P_SYNC_UUID is recognised by the history', () => {
  const [source, target] = [node([B, D, A, C]), node([A, 0n, C])];
  expect(decided(between(source, target, { protocol: 95 }))).toEqual([1, 71]);
  expect(decided(between(source, target))).toEqual([2, 80]);
  expect(decided(between(source, target, { protocol: 90 }))).toEqual([-1091, 71]);
});

test('an Inconsistent disk is the target, but not of unrelated data', () => {
  const result = (self: Node84, peer: Node84): number => {
    const comparison = between({ ...self, isInconsistent: true }, peer);
    return resultNumber(byDiskStates(comparison, compareUuids84(comparison).strategy));
  };
  expect(result(node([B, A]), node([A]))).toBe(-1);
  expect(result(node([C, 0n, B, A]), node([A]))).toBe(-2);
  expect(result(node([B, 0n, A, 2n]), node([C, 0n, D, 6n]))).toBe(-1000);
});

/** Nodes hear of each other's memberships in any order, more than once, and must end with the same one. */
import * as fc from 'fast-check';
import {
  completed,
  forced,
  join,
  type Membership,
  newestSet,
  NO_MEMBERSHIP,
  proposed,
} from '../../src/contract/membership';
import { fieldsOf, reportOf } from '../../src/engine/model/voters-report';

const SEED = 20270108;
const FIRST = { ...NO_MEMBERSHIP, origin: 7n };
const voters = fc
  .tuple(fc.bigInt(1n, 2n ** 32n - 1n), fc.bigInt(0n, 2n ** 32n - 1n))
  .map(([disks, others]) => ({ disks, diskless: others & ~disks }));
const changes = fc.array(fc.tuple(voters, fc.nat(31), fc.boolean()), { maxLength: 5 });
const membership = changes.map((all) =>
  all.reduce<Membership>((before, [next, author, isCompleted]) => {
    const after = proposed(before, next, author);
    return isCompleted ? completed(after) : after;
  }, FIRST),
);

test('the order in which memberships are joined does not matter', async () => {
  const holds = fc.property(membership, membership, membership, (a, b, c) => {
    expect(join(a, b)).toEqual(join(b, a));
    expect(join(join(a, b), c)).toEqual(join(a, join(b, c)));
    expect(join(join(a, b), b)).toEqual(join(a, b));
  });
  await fc.assert(holds, { seed: SEED });
});

test('a completed change drops the old voters, and keeps a later proposal that its node had not heard of', () => {
  const base = completed(proposed(FIRST, { disks: 0b011n, diskless: 0b100n }, 0));
  const third = proposed(base, { disks: 0b1011n, diskless: 0b100n }, 0);
  const moved = proposed(base, { disks: 0b011n, diskless: 0b10000n }, 1);
  expect(join(completed(third), moved).sets).toEqual([newestSet(third), newestSet(moved)]);
});

test('a forced change outranks what the dropped nodes have agreed on meanwhile', async () => {
  const holds = fc.property(membership, voters, (theirs, ours) => {
    const survivors = forced(FIRST, ours, 0);
    expect(join(theirs, survivors)).toEqual(survivors);
  });
  await fc.assert(holds, { seed: SEED });
});

test('a report comes back from the wire as it was, and a list that no node sends is refused', async () => {
  const holds = fc.property(
    membership,
    fc.option(voters, { nil: undefined }),
    fc.boolean(),
    (one, wish, flag) => {
      const report = {
        membership: one,
        wish,
        matchesDisk: flag,
        usesQuorum: !flag,
        leaseTerm: 250,
        votedUuid: 6n,
      };
      expect(reportOf(fieldsOf(report))).toEqual(report);
    },
  );
  await fc.assert(holds, { seed: SEED });
  const fields = { origin: 1n, wishedDisks: 0, wishedDiskless: 0, flags: 0, leaseTerm: 250, votedUuid: 6n };
  const bothSeats = (1n << 32n) | 1n;
  for (const sets of [[], [1n], [64n, 1n, 32n, 1n], [2n ** 60n, 1n], [32n, bothSeats]])
    expect(reportOf({ ...fields, sets })).toBeUndefined();
});

import { DiskPositions } from '../../src/simulation/checker/disk-positions';
import { Ledger, type Write } from '../../src/simulation/checker/ledger';
import { type Position } from '../../src/simulation/checker/position';
import { taggedSectors } from '../../src/simulation/checker/tagged-sectors';

const holds = (write: number): Uint8Array => taggedSectors(write, 0, 1);
const garbage = new Uint8Array(512).fill(7);

class Model {
  readonly ledger = new Ledger(() => ({ volume: 0, offset: 0 }));
  readonly disks = new DiskPositions(this.ledger);
  constructor() {
    this.disks.add('a');
    this.disks.add('b');
  }
  issue(first = 0): Write {
    return this.ledger.issue({ first, count: 1 });
  }
  write(nodes: readonly string[], sector = 0): Write {
    const record = this.issue(sector);
    expect(this.disks.acknowledge(record, nodes)).toBeUndefined();
    return record;
  }
  allows(position: Position, bytes: Uint8Array): boolean {
    return this.ledger.lacksIn(bytes, 0, this.ledger.upTo([position])).length === 0;
  }
}

test('an acknowledged write is what is read afterwards, and nothing older', () => {
  const model = new Model();
  const first = model.write(['a', 'b']);
  const second = model.write(['a', 'b']);
  expect(model.allows(model.disks.current('b'), holds(second.id))).toBe(true);
  expect(model.allows(model.disks.current('b'), holds(first.id))).toBe(false);
  expect(model.allows(model.disks.current('b'), garbage)).toBe(false);
});

test('a write in flight may be there or not, until a later one is acknowledged', () => {
  const model = new Model();
  const first = model.write(['a']);
  const lost = model.issue();
  expect(model.allows(model.disks.current('a'), holds(first.id))).toBe(true);
  expect(model.allows(model.disks.current('a'), holds(lost.id))).toBe(true);
  model.ledger.abandoned(lost);
  const third = model.write(['a']);
  expect(model.allows(model.disks.current('a'), holds(lost.id))).toBe(false);
  expect(model.allows(model.disks.current('a'), holds(third.id))).toBe(true);
});

test('a disk that was left behind is bound to what it had', () => {
  const model = new Model();
  const first = model.write(['a', 'b']);
  const second = model.write(['a']);
  expect(model.allows(model.disks.current('b'), holds(first.id))).toBe(true);
  expect(model.allows(model.disks.current('b'), holds(second.id))).toBe(true);
  expect(model.disks.isNewest('a')).toBe(true);
  expect(model.disks.isNewest('b')).toBe(false);
  expect(model.disks.meet('a', 'b')).toBe('caught-up');
  expect(model.allows(model.disks.current('b'), holds(first.id))).toBe(false);
});

test('two disks that were both written to alone are a split brain', () => {
  const model = new Model();
  model.write(['a', 'b']);
  model.write(['a']);
  model.write(['b']);
  expect(model.disks.meet('a', 'b')).toBe('split-brain');
});

test('after a loss of power only flushed writes are certain', () => {
  const model = new Model();
  const first = model.write(['a']);
  model.disks.flushed('a', model.disks.current('a'));
  model.write(['a']);
  model.disks.powerLost('a', true);
  expect(model.allows(model.disks.current('a'), holds(first.id))).toBe(true);
  expect(model.allows(model.disks.current('a'), garbage)).toBe(false);
});

test('a crashed Primary may win over unflushed writes of the survivor, but not once that was written to', () => {
  const crash = (goesOn: boolean): boolean => {
    const model = new Model();
    const first = model.write(['a', 'b']);
    model.disks.flushed('a', model.disks.current('a'));
    model.write(['a', 'b']);
    model.disks.powerLost('a', true);
    if (goesOn) model.write(['b'], 1);
    expect(model.disks.meet('a', 'b')).toBe('caught-up');
    return model.allows(model.disks.current('b'), holds(first.id));
  };
  expect(crash(false)).toBe(true);
  expect(crash(true)).toBe(false);
});

test('a write that went to disks of different data is noticed', () => {
  const model = new Model();
  model.write(['a']);
  expect(model.disks.acknowledge(model.issue(), ['a', 'b'])).toMatch(/same data/);
  expect(model.disks.acknowledge(model.issue(), [])).toMatch(/no disk/);
});

test('nothing becomes durable on a failed disk because its peer overtakes it', () => {
  const model = new Model();
  const first = model.write(['a', 'b']);
  model.disks.flushed('a', model.disks.current('a'));
  model.write(['a', 'b']);
  model.write(['a']);
  model.disks.overtaken('a', 'b');
  expect(model.allows(model.disks.current('a'), holds(first.id))).toBe(false);
  expect(model.allows(model.disks.durable('a'), holds(first.id))).toBe(true);
});

/** Both have both writes, the first one on stable storage; then the disk of the Primary `a` fails (engine.md 9.3, 11.1). */
function failedDisk(
  order: 'power first' | 'disk first',
  goesOn = false,
): (id: 'first' | 'second') => boolean {
  const model = new Model();
  const first = model.write(['a', 'b']);
  model.disks.flushed('b', model.disks.current('b'));
  const second = model.write(['a', 'b']);
  if (order === 'power first') model.disks.powerLost('b', false);
  model.disks.failedUnderPrimary('a', ['b']);
  if (goesOn) model.write(['b'], 1);
  if (order === 'disk first') model.disks.powerLost('b', false);
  model.disks.meet('a', 'b');
  return (id) => model.allows(model.disks.current('b'), holds(id === 'first' ? first.id : second.id));
}

test.each(['power first', 'disk first'] as const)(
  'what was on a failed disk and in a lost cache may be gone, or not: %s',
  (order) => {
    const allows = failedDisk(order);
    expect([allows('first'), allows('second')]).toEqual([true, true]);
  },
);

test('what is complete is not lost when the Primary has gone on without its failed disk', () => {
  const allows = failedDisk('disk first', true);
  expect([allows('first'), allows('second')]).toEqual([false, true]);
});

test('a disk that did not fail, or whose peer kept its power, loses nothing', () => {
  const model = new Model();
  const first = model.write(['a', 'b']);
  model.disks.flushed('b', model.disks.current('b'));
  model.write(['a', 'b']);
  model.disks.powerLost('b', false);
  expect(model.disks.meet('a', 'b')).toBe('caught-up');
  expect(model.allows(model.disks.current('b'), holds(first.id))).toBe(false);
  const second = model.write(['a', 'b']);
  model.write(['a', 'b']);
  model.disks.failedUnderPrimary('a', ['b']);
  model.disks.meet('a', 'b');
  expect(model.allows(model.disks.current('b'), holds(second.id))).toBe(false);
});

test('a disk that was brought up to date after its failure counts as any other', () => {
  const model = new Model();
  model.write(['a', 'b']);
  model.disks.failedUnderPrimary('a', ['b']);
  model.write(['b'], 1);
  model.disks.meet('a', 'b');
  model.disks.flushed('b', model.disks.current('b'));
  const first = model.write(['a', 'b']);
  model.write(['a', 'b']);
  model.disks.powerLost('b', false);
  model.disks.meet('a', 'b');
  expect(model.allows(model.disks.current('b'), holds(first.id))).toBe(false);
});

test('an inconsistent disk may get older data, but not if it alone had the newer ones', () => {
  const resync = (...newest: string[]): boolean => {
    const model = new Model();
    model.disks.add('c');
    const first = model.write(['a', 'b', 'c']);
    model.write(newest);
    model.disks.inconsistent('b');
    expect(model.disks.meet('b', 'c')).toBe('caught-up');
    return model.allows(model.disks.current('b'), holds(first.id));
  };
  expect(resync('a', 'b')).toBe(true);
  expect(resync('b')).toBe(false);
});

test('a failed disk keeps what it has until it meets one that its Primary had lost before', () => {
  const model = new Model();
  const first = model.write(['a', 'b']);
  model.disks.flushed('b', model.disks.current('b'));
  model.write(['a', 'b']);
  model.disks.powerLost('b', false);
  model.disks.failedUnderPrimary('a', [], ['b']);
  expect(model.allows(model.disks.current('a'), holds(first.id))).toBe(false);
  model.disks.meet('a', 'b');
  expect(model.allows(model.disks.current('a'), holds(first.id))).toBe(true);
});

test('a disk that is not consistent any more takes nothing from one that had failed beside it', () => {
  const model = new Model();
  model.disks.add('c');
  const write = model.write(['a', 'b', 'c']);
  const answered = model.disks.current('a');
  model.disks.failedUnderPrimary('a', ['b']);
  model.disks.inconsistent('b');
  model.disks.powerLost('b', false);
  expect(model.disks.current('a')).toEqual(answered);
  expect(model.allows(model.disks.current('a'), holds(write.id))).toBe(true);
});

test('a flush binds a disk to what its power had taken: it was written again', () => {
  const model = new Model();
  model.write(['a']);
  const answered = model.disks.current('a');
  model.disks.powerLost('a', false);
  expect(model.disks.isVoid('a')).toBe(true);
  model.disks.promised('a', answered);
  model.disks.powerLost('a', false);
  expect(model.disks.current('a')).toBe(answered);
});

test('an Outdated disk may be synced by one that lost with its power what both had, and by no other older one', () => {
  for (const lost of [true, false]) {
    const model = new Model();
    model.write(lost ? ['a', 'b'] : ['a']);
    model.disks.powerLost('b', false);
    model.disks.outdatedGivesWay('a', 'b');
    expect(model.disks.meet('a', 'b', true, () => false, 'b')).toBe('caught-up');
    expect(model.disks.isVoid('a')).toBe(lost);
  }
});

test('what was flushed is missed on a disk that has less, until the operator gives it up', () => {
  const model = new Model();
  const [first, second, third] = [model.write(['a']), model.write(['a']), model.write(['a'])];
  for (const { position } of [second, first]) if (position) model.ledger.flushedUpTo(position);
  const missing = (): Write[][] => [first, second, third].map(({ id }) => model.ledger.missingIn(holds(id)));
  expect(missing()).toEqual([[second], [], []]);
  model.ledger.forgetFlushes();
  expect(missing()).toEqual([[], [], []]);
});

import { compareDisks } from '../../src/simulation/checker/compare-disks';
import { Ledger, type Write } from '../../src/simulation/checker/ledger';
import { contentsOf, GARBAGE, taggedSectors, ZEROS } from '../../src/simulation/checker/tagged-sectors';
import { parseHistory } from '../../src/simulation/history/parse-history';
import { withCluster } from '../../src/simulation/managed/play-managed';

const range = { first: 0, count: 1 };
const holds = (write: number): Uint8Array => taggedSectors(write, 0, 1);

let ledger: Ledger;
beforeEach(() => void (ledger = new Ledger(() => ({ volume: 0, offset: 0 }))));

function written(session = 0): Write {
  const write = ledger.issue(range, false, session);
  ledger.completed(write);
  return write;
}

test('a tagged sector is recognised, a torn or misplaced one is not', () => {
  const bytes = taggedSectors(7, 100, 2);
  expect(contentsOf(bytes, 101)).toEqual([GARBAGE, GARBAGE]);
  bytes[1000] = 1;
  expect(contentsOf(bytes, 100)).toEqual([7, GARBAGE]);
  expect(contentsOf(new Uint8Array(512), 5)).toEqual([ZEROS]);
});

test('a read is not older than a write that was flushed before it began', () => {
  const [old, flushed] = [written(), written()];
  const early = ledger.beginRead(range, ledger.newSession());
  ledger.flushed([flushed]);
  expect(early(holds(old.id))).toBeUndefined();
  expect(ledger.beginRead(range, ledger.newSession())(holds(old.id))?.missing).toBe(flushed);
});

test('a write in flight may replace a flushed one of its own session, and none of a later session', () => {
  const late = ledger.issue(range);
  ledger.flushed([written()]);
  expect(ledger.missingIn(holds(late.id))).toEqual([]);
  ledger.flushed([written(ledger.newSession())]);
  expect(ledger.missingIn(holds(late.id))).toHaveLength(1);
});

test('what a session has read does not change unless it writes', () => {
  const [first, second] = [written(), written()];
  const session = ledger.newSession();
  const read = ({ id }: Write): string | undefined => ledger.beginRead(range, session)(holds(id))?.text;
  expect(read(second)).toBeUndefined();
  expect(read(first)).toBe('write 1 in sector 0, where it had write 2');
  expect(read(written(session))).toBeUndefined();
});

test.each([
  ['where nobody wrote', 3, 'a and b are UpToDate and differ: sector 3 of volume 1'],
  ['in a flushed write', 8192 + 8, 'b is UpToDate and lacks flushed write 1: sector 8 holds garbage'],
])('a sector that is damaged %s is found', (_, sector, text) => {
  const { layout } = parseHistory('hosts 2; manager a; volumes 2');
  const cluster = withCluster(layout, () => undefined);
  const found: string[] = [];
  const compare = (): void =>
    compareDisks(cluster, cluster.ledger, (_kind, what, where) => void found.push(`${what}: ${where}`));
  compare();
  expect(found).toEqual([]);
  cluster.nodes[1]?.disks[sector === 3 ? 1 : 0]?.medium.writeNow(sector * 512, new Uint8Array(512).fill(7));
  compare();
  expect(found[0]).toContain(text);
});

/** Disk errors, power cuts and other commands at the steps of a resize. */
import { type ControlRequest } from '../../../src/contract/requests';
import { DiskState } from '../../../src/contract/states';
import { applyActivityLog, followLastKnownSize, readSuperblock } from '../../../src/simulation/metadata-tool';
import { SimulatedDisk } from '../../../src/simulation/world/simulated-disk';
import { contentsOf, DISK, grow, MIB, placeOf, resizeTo, sizeOf, SMALL } from './grown-disks';
import { type TestHost, twoHosts, upAll } from './two-hosts';

const BLOCK = 4096;
const NINES = new Uint8Array(BLOCK).fill(9);
const EIO = 5;
const r0 = { resource: 'r0' };
const mediumOf = (host: TestHost) => host.machine.medium(DISK);

interface Operation {
  readonly action: string;
  readonly offset: number;
  readonly bytes: Uint8Array;
}
interface DiskInternals {
  readonly medium: unknown;
  apply(operation: Operation): number;
  complete(operation: Operation): void;
}
const prototype = SimulatedDisk.prototype as unknown as DiskInternals;

/** `error` is asked for each write to the host's disk; if it gives undefined, the write is made. */
function interceptWrites(host: TestHost, error: (operation: Operation) => number | undefined): void {
  const { apply } = prototype;
  jest.spyOn(prototype, 'apply').mockImplementation(function (this: DiskInternals, operation) {
    const isMeant = this.medium === mediumOf(host) && operation.action === 'write';
    return (isMeant ? error(operation) : undefined) ?? apply.call(this, operation);
  });
}
afterEach(() => jest.restoreAllMocks());
const isSuperblock = (host: TestHost, { offset }: Operation): boolean =>
  offset === mediumOf(host).size - BLOCK;

function send(host: TestHost, request: ControlRequest): { code?: number } {
  const reply: { code?: number } = {};
  host.machine.input(() => host.sendOnly(request, ({ code }) => (reply.code = code)));
  return reply;
}

function equalDisks(slots = 3): ReturnType<typeof twoHosts> {
  const hosts = twoHosts(1, slots);
  const { world, a, b } = hosts;
  upAll([a, b]);
  a.must({ command: 'new-current-uuid', minor: 0, clearBitmap: true, forceResync: false });
  world.run(3000);
  return hosts;
}

/** The second host is down, and lacks a flushed write to this block. */
function oneBlockAhead(block: number, slots?: number): ReturnType<typeof twoHosts> {
  const hosts = equalDisks(slots);
  const { world, a, b } = hosts;
  a.primary();
  const file = a.open(true);
  b.must({ command: 'down', ...r0 });
  a.write(file, block * BLOCK, NINES);
  a.flush(file);
  a.machine.input(() => file.close());
  world.run(100);
  a.secondary();
  world.run(6000);
  return hosts;
}

function expectResynced({ world, a, b }: ReturnType<typeof twoHosts>, block: number): void {
  jest.restoreAllMocks();
  for (const host of [a, b]) applyActivityLog(placeOf(host));
  a.up([b]);
  b.up([a]);
  expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 60_000)).toBe(true);
  expect(mediumOf(b).readNow(block * BLOCK, 1)[0]).toBe(9);
}

test('the old bitmap stays whole if the new superblock cannot be written', () => {
  const hosts = oneBlockAhead(1500, 31);
  const { world, a } = hosts;
  const formerSize = mediumOf(a).size;
  grow([a], BLOCK);
  interceptWrites(a, (write) => (isSuperblock(a, write) ? EIO : undefined));
  a.request(resizeTo());
  world.run(6000);
  a.must({ command: 'down', ...r0 });
  followLastKnownSize(placeOf(a), formerSize);
  expectResynced(hosts, 1500);
});

test('a shrink whose superblock is not stored loses no bit behind the new end', () => {
  const hosts = oneBlockAhead(4000);
  const { world, a } = hosts;
  let hasFailed = false;
  interceptWrites(a, (write) => {
    hasFailed ||= isSuperblock(a, write);
    return hasFailed ? EIO : undefined;
  });
  send(a, resizeTo({ size: 30_000 }));
  expect(world.runUntil(() => hasFailed, 5000, 0.01)).toBe(true);
  world.crash(a.name);
  a.start();
  expectResynced(hosts, 4000);
});

test.each([1, 2, 3])('the disk attaches if write %i of the moved superblock is torn', (torn) => {
  const { world, a, b } = equalDisks();
  const formerSize = mediumOf(a).size;
  grow([a, b], SMALL);
  let writes = 0;
  interceptWrites(a, (write) => {
    if (writes < torn && isSuperblock(a, write) && ++writes === torn)
      mediumOf(a).writeNow(write.offset, write.bytes.slice(0, 512));
    return writes === torn ? EIO : undefined;
  });
  send(a, resizeTo());
  expect(world.runUntil(() => writes === torn, 5000, 0.01)).toBe(true);
  world.crash(a.name);
  jest.restoreAllMocks();
  if ('defect' in readSuperblock(placeOf(a))) followLastKnownSize(placeOf(a), formerSize);
  a.start();
  a.up([b]);
  expect(a.disk).toBeGreaterThanOrEqual(DiskState.Inconsistent);
});

test('a growth resyncs the rest of a last block that was partial', () => {
  const { world, a, b } = equalDisks();
  a.primary();
  a.must(resizeTo({ size: 30_002 }));
  world.run(1000);
  mediumOf(b).writeNow(30_002 * 512, new Uint8Array(1024).fill(7));
  a.must(resizeTo());
  world.run(20_000);
  expect(contentsOf(a).equals(contentsOf(b))).toBe(true);
});

test('a write to new storage completes only when each disk has stored the new size', () => {
  const { world, a, b } = equalDisks();
  b.primary();
  const file = b.open(true);
  b.write(file, 0, NINES);
  grow([a, b], MIB);
  const formerSize = sizeOf(b);
  const { complete } = prototype;
  jest.spyOn(prototype, 'complete').mockImplementation(function (this: DiskInternals, operation) {
    const backing = this.medium === mediumOf(a) ? a.engine.minors.get(0)?.backing : undefined;
    const isSlow = backing?.sizeToPersist !== undefined && operation.offset === backing.layout.bitmapByte;
    if (isSlow) world.later(500, () => a.machine.input(() => complete.call(this, operation)));
    else complete.call(this, operation);
  });
  b.must(resizeTo({ assumeClean: true }));
  expect([b.write(file, formerSize * 512, NINES), b.flush(file)]).toEqual([0, 0]);
  expect(readSuperblock(placeOf(a))).toMatchObject({ effectiveSize: sizeOf(b) });
});

test.each([4, 6])(
  'the activity log does not grow into room that a resize was offered %i events ago',
  (events) => {
    const { world, a, b } = equalDisks();
    a.must(resizeTo({ size: 30_000 }));
    world.run(1000);
    b.primary();
    b.write(b.open(true), 0, NINES);
    world.run(1000);
    send(b, resizeTo({ assumeClean: true }));
    for (let event = 0; event < events; event++) world.step();
    send(a, resizeTo({ alStripes: 4, alStripeSize: 32 }));
    world.run(8000);
    expect(sizeOf(a)).toBeLessThanOrEqual(a.engine.minors.get(0)?.backing?.maxSectors ?? 0);
  },
);

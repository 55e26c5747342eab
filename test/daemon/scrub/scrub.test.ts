/** The decisions of a scrub, and the repair of read errors, on simulated hosts. */
import { DiskState, Role } from '../../../src/contract/states';
import { verdictText } from '../../../src/diagnosis/scrub-findings';
import { knownDamage, withStretch } from '../../../src/host-files/scrub/findings';
import { type ScrubOrder } from '../../../src/channel/scrub-line';
import { emptyRecord } from '../../../src/host-files/scrub/shared-findings';
import { Errno } from '../../../src/engine/ports';
import { setLink } from '../../engine/hosts/clients';
import { BLOCK, BLOCKS, blocksIn, filled, RottingCluster, ScrubRun, type Shape } from './rotting-cluster';

function clusterOf(shape: Shape, primary?: number) {
  const cluster = new RottingCluster(7, shape);
  if (primary !== undefined) cluster.host(primary).primary();
  const rotten = (): number[][] => cluster.disks.map((host) => host.rotten);
  return { cluster, world: cluster.world, a: cluster.host(0), b: cluster.host(1), rotten };
}

test('the majority decides block by block, and nothing changes without --repair', () => {
  const { cluster, a, b, rotten } = clusterOf({ disks: 3 }, 0);
  a.rot(1);
  b.rot(2);
  b.rot(3, 1);
  cluster.host(2).rot(3, 2);
  const verdicts = (run: ScrubRun) => run.all('damaged').map(({ offset, wrong }) => [offset / BLOCK, wrong]);
  expect(verdicts(a.scrub())).toEqual([
    [1, ['alpha']],
    [2, ['bravo']],
    [3, []],
  ]);
  expect(rotten()).toEqual([[1], [2, 3], [3]]);
  expect(verdicts(a.scrub({ repair: true }))).toEqual([[3, []]]);
  expect(rotten()).toEqual([[], [3], [3]]);
});

test.each([undefined, 101])('with two disks only --keep decides (protocol %s)', (protocolMax) => {
  const { a, rotten } = clusterOf({ disks: 2, protocolMax }, 0);
  a.rot(599);
  expect(a.scrub({ repair: true }).saved).toEqual([]);
  expect(rotten()).toEqual([[599], []]);
  expect(blocksIn(a.scrub({ repair: true, keep: 'bravo' }).all('repaired'))).toEqual([599]);
  expect(rotten()).toEqual([[], []]);
});

test('a missing disk is named, and two of four are no majority', () => {
  const { cluster, world, a, b, rotten } = clusterOf({ disks: 4 }, 0);
  cluster.host(3).machine.stop('power-lost');
  world.run(15_000);
  b.rot(5);
  const run = a.scrub({ repair: true });
  expect([run.end, run.all('missing')[0], run.all('damaged')[0]?.wrong]).toEqual(['done', 'delta', []]);
  expect(rotten()).toEqual([[], [5], [], []]);
});

test('a Secondary repairs its own disk, and others only if it can be promoted for a moment', () => {
  const { cluster, world, a, b, rotten } = clusterOf({ disks: 3 }, 0);
  b.rot(1);
  cluster.host(2).rot(2);
  expect(blocksIn(b.scrub({ repair: true }).all('damaged'))).toEqual([2]);
  a.secondary();
  expect(blocksIn(b.scrub({ repair: true }).all('repaired'))).toEqual([2]);
  world.run(1000);
  expect([rotten(), b.engine.resources.get('r0')?.now.role]).toEqual([[[], [], []], Role.Secondary]);
});

test.each([0, 1])('what is written while the old blocks of host %i are saved stays', (victim) => {
  const { cluster, world, a } = clusterOf({ disks: 3 }, 0);
  cluster.host(victim).rot(4);
  const run = new ScrubRun(a, { repair: true });
  run.savingTakes = 1000;
  world.runUntil(() => run.saved.length > 0, 10_000, 1);
  a.write(a.open(true), 4 * BLOCK, filled(9));
  world.runUntil(() => run.end !== undefined, 10_000, 1);
  expect(cluster.disks.map((host) => host.block(4)[0])).toEqual([9, 9, 9]);
});

test('writes on their way to a Secondary are no finding there', () => {
  const { world, a, b } = clusterOf({ disks: 3, net: { protocol: 'A', 'verify-alg': 'crc32c' } }, 0);
  world.network.link(a.address, b.address).lag.data = 300;
  a.write(a.open(true), 4 * BLOCK, filled(9));
  const run = b.scrub({ repair: true });
  expect([run.end, run.saved, run.all('damaged'), run.all('repaired')]).toEqual(['done', [], [], []]);
});

test('a verify that begins during a scrub ends on both sides, and so does the scrub', () => {
  const { cluster, world, a, b } = clusterOf({ disks: 2 }, 0);
  b.machine.faults('/dev/sda').slowest = 50;
  const run = new ScrubRun(a, {});
  a.must({ command: 'verify', resource: 'r0', peerNodeId: 1, volume: 0 });
  expect(world.runUntil(() => run.end === 'done' && cluster.isInSync, 120_000, 5)).toBe(true);
});

test('holes that all disks have are not read, and data in the hole of another disk are found', () => {
  const { world, a, b } = clusterOf({ disks: 2 }, 0);
  b.rot(590);
  const began = world.now();
  // Reading all of it would take 37 s.
  expect(blocksIn(a.scrub({ rate: 65536 }).all('damaged'))).toEqual([590]);
  expect(world.now() - began).toBeLessThan(5000);
});

test('a repair does not give way to its own writes', () => {
  const took = (victim: number): number => {
    const { cluster, world, a, rotten } = clusterOf({ disks: 3 }, 0);
    for (let block = 0; block < BLOCKS; block += 2) cluster.host(victim).rot(block);
    const began = world.now();
    new ScrubRun(a, { repair: true }).savingTakes = 500;
    world.runUntil(() => cluster.host(victim).block(BLOCKS - 2)[0] === 0, 60_000, 50);
    const time = world.now() - began;
    world.run(1000);
    expect(rotten()).toEqual([[], [], []]);
    return time;
  };
  // Its own disk gets no write that looks like the application's.
  expect(took(1)).toBeLessThan(1.5 * took(0));
});

describe('a finding', () => {
  /** alpha is Primary. Scrubs go through one record, as the command's do. */
  function withRecord(disks: number) {
    const all = clusterOf({ disks }, 0);
    let record = emptyRecord(0);
    const scrub = (wishes: Partial<ScrubOrder> = {}): string[] => {
      const run = all.a.scrub({ known: knownDamage(record), suspects: record.suspects, ...wishes });
      record = run.stretches.reduce(withStretch, record);
      expect(record.suspects !== undefined).toBe(record.damaged.length > 0);
      return record.damaged.map((one) => `${one.offset / BLOCK}: ${verdictText(one)}`);
    };
    const resync = (...targets: readonly number[]): void => {
      for (const target of targets) {
        all.cluster.host(target).must({ command: 'invalidate', minor: 0 });
        all.world.run(1000);
        all.cluster.awaitSync();
      }
    };
    const write = (block: number, value: number): void => {
      all.a.write(all.a.open(true), block * BLOCK, filled(value));
      all.world.run(2000);
    };
    return { ...all, scrub, resync, write };
  }

  test('stays when resyncs have copied the damage everywhere, until the block is written', () => {
    const { cluster, a, b, scrub, resync, write } = withRecord(3);
    a.rot(9);
    expect(scrub()).toEqual(['9: wrong on alpha; bravo and charlie agree']);
    b.rot(9);
    expect(scrub()[0]).toContain('no majority');
    cluster.host(2).rot(9);
    resync(1, 2);
    const copied = ['9: it was wrong on alpha, and has been copied to every disk'];
    expect([scrub(), scrub({ repair: true }), scrub({ repair: true, keep: 'charlie' })]).toEqual([
      copied,
      copied,
      copied,
    ]);
    write(9, 0);
    expect(scrub()).toEqual([]);
  });
  test('ends when a resync has brought the right data', () => {
    const { b, scrub, resync } = withRecord(3);
    b.rot(9);
    expect(scrub()).toHaveLength(1);
    resync(1);
    expect(scrub()).toEqual([]);
  });
  test('between two disks stays after a resync, also in a hole, until the side that is left is chosen', () => {
    const { a, b, scrub } = withRecord(2);
    b.rot(590);
    expect(scrub()).toEqual(['590: no majority: alpha against bravo']);
    b.machine.medium('/dev/sda').writeNow(590 * BLOCK, a.block(590));
    expect(scrub({ repair: true, keep: 'bravo' })).toEqual([
      expect.stringContaining('all have now what alpha had'),
    ]);
    expect(scrub({ repair: true, keep: 'alpha' })).toEqual([]);
  });
  test('is not changed while the disk with the other copy is missing', () => {
    const { cluster, world, a, b, scrub } = withRecord(3);
    a.rot(9);
    const found = scrub();
    b.rot(9);
    cluster.host(2).machine.stop('power-lost');
    world.run(15_000);
    expect([scrub(), scrub({ repair: true, keep: 'alpha' })]).toEqual([found, found]);
  });
});

test('a choice that a Secondary cannot carry out accuses no disk', () => {
  const { b, rotten } = clusterOf({ disks: 2 }, 0);
  b.rot(9);
  expect(b.scrub({ repair: true, keep: 'bravo' }).all('damaged')).toMatchObject([
    { wrong: [], kept: 'bravo' },
  ]);
  expect(rotten()).toEqual([[], [9]]);
});

describe('a block that no disk can read', () => {
  function withLostBlock(disks: number) {
    const all = clusterOf({ disks, hasChecksums: true }, 0);
    for (const host of all.cluster.disks) host.rot(9);
    return all;
  }
  test('is named, and gets zeros only on request', () => {
    const { a, b, rotten } = withLostBlock(2);
    b.rot(11, 0, 1);
    const found = a.scrub({ repair: true });
    expect(found.all('damaged')).toMatchObject([
      { offset: 9 * BLOCK, blocks: 1, groups: [], unreadable: ['alpha', 'bravo'] },
      { offset: 11 * BLOCK, groups: [['alpha'], ['bravo']] },
    ]);
    expect([found.all('readErrors'), found.all('busy'), rotten()]).toEqual([[], [], [[9], [9]]]);
    expect(blocksIn(a.scrub({ repair: true, zeroLost: true }).all('damaged'))).toEqual([11]);
    expect([rotten(), a.badBlocks, b.badBlocks]).toEqual([[[], []], [], []]);
  });
  test('gets no zeros while a disk is missing, which may have it', () => {
    const { cluster, world, a } = withLostBlock(3);
    cluster.host(2).machine.stop('power-lost');
    world.run(15_000);
    expect(blocksIn(a.scrub({ repair: true, zeroLost: true }).all('damaged'))).toEqual([9]);
  });
});

describe('a read error', () => {
  function withBadBlocks(shape: Shape, ...blocks: readonly number[]) {
    const all = clusterOf(shape, 0);
    const opener = all.a.open(true);
    all.a.write(opener, 3 * BLOCK, filled(5));
    for (const block of blocks) all.a.unreadable.add(block);
    const read = (): number | undefined => {
      const byte = all.a.read(opener, 0, 100 * BLOCK)[3 * BLOCK];
      all.world.run(10_000);
      return byte;
    };
    return { ...all, read };
  }

  test('is served from the peer, and only its block is written back', () => {
    const { a, b, read, rotten } = withBadBlocks({ disks: 2 }, 3);
    a.rot(3);
    b.rot(4);
    expect([read(), a.disk, a.unreadable.size, rotten()]).toEqual([5, DiskState.UpToDate, 0, [[], [4]]]);
    expect(a.kernelLog()).toContain('Read error repaired from a peer: sector 24+8');
  });
  test('detaches the disk if it stays', () => {
    const { a, read } = withBadBlocks({ disks: 2 }, 3);
    a.replacesSectors = false;
    expect([read(), a.disk]).toEqual([5, DiskState.Diskless]);
  });
  test('detaches the disk if there are many', () => {
    const { a, read } = withBadBlocks({ disks: 2 }, ...Array.from({ length: 70 }, (_, block) => block));
    expect([read(), a.disk]).toEqual([5, DiskState.Diskless]);
    expect(a.kernelLog()).toContain('More than 64 read errors');
  });
  test('fails if the peers differ there, until one of them is chosen', () => {
    const { world, a, b, rotten } = withBadBlocks({ disks: 3 }, 7);
    b.rot(7);
    const opener = a.open(true);
    const errors: number[] = [];
    const readBlocks = (): number[] => {
      for (const at of [7, 7, 7, 8])
        a.machine.input(() => opener.read(at * BLOCK, filled(0), { onIoDone: (code) => errors.push(code) }));
      world.run(2000);
      return errors.splice(0).sort();
    };
    expect([readBlocks(), readBlocks()]).toEqual([0, 1].map(() => [0, Errno.EIO, Errno.EIO, Errno.EIO]));
    expect([a.disk, a.badBlocks, rotten()]).toEqual([DiskState.UpToDate, [7], [[], [7], []]]);
    a.scrub({ repair: true, keep: 'charlie' });
    expect([readBlocks(), a.badBlocks, rotten()]).toEqual([[0, 0, 0, 0], [], [[], [], []]]);
  });
  test('is repaired when a peer that was lost returns', () => {
    const { cluster, world, a, b } = clusterOf({ disks: 2 }, 0);
    a.unreadable.add(3);
    setLink(world, a, b, false);
    expect(a.scrub().end).toMatch(/it takes two connected UpToDate disks/);
    expect([a.disk, a.badBlocks]).toEqual([DiskState.UpToDate, [3]]);
    setLink(world, a, b, true);
    cluster.awaitSync();
    world.run(1000);
    expect([a.badBlocks, a.unreadable.size]).toEqual([[], 0]);
  });
  test('of a Secondary decides between two disks in a scrub', () => {
    const { a, b, rotten } = clusterOf({ disks: 2 }, 0);
    b.rot(9);
    b.unreadable.add(9);
    expect(a.scrub().all('readErrors')).toMatchObject([{ host: 'bravo' }]);
    expect([b.disk, b.unreadable.size, rotten()]).toEqual([DiskState.UpToDate, 0, [[], []]]);
  });
});

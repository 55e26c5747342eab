/** One bad block costs one block: read errors on the only disk with the data, mostly during a resync. */
import { DiskState } from '../../../src/contract/states';
import { type Extent, type Opener } from '../../../src/engine/application-io';
import { MOST_LOST_RANGES } from '../../../src/metadata/lost-sectors';
import { setLink } from '../../engine/hosts/clients';
import {
  BLOCK,
  BLOCKS,
  blocksIn,
  filled,
  RottingCluster,
  type RottingHost,
  type Shape,
} from './rotting-cluster';

const { UpToDate, Inconsistent, Diskless } = DiskState;
const [OLD, NEW, LATEST] = [1, 2, 3];
const range = (length: number, from = 0, step = 1): number[] =>
  Array.from({ length }, (_, index) => from + step * index);

/** alpha is Primary, and all disks have OLD in their first 300 blocks. */
function started(shape: Partial<Shape> = {}) {
  const cluster = new RottingCluster(7, { disks: 2, hasChecksums: true, ...shape });
  const [{ world }, a, b] = [cluster, cluster.host(0), cluster.host(1)];
  const using = <Result>(host: RottingHost, use: (opener: Opener) => Result): Result => {
    const opener = host.open(true);
    const result = use(opener);
    host.machine.input(() => opener.close());
    world.run(500);
    return result;
  };
  const write = (host: RottingHost, value: number, block: number, blocks = 1): void =>
    using(host, (opener) => {
      for (const at of range(blocks, block)) expect(host.write(opener, at * BLOCK, filled(value))).toBe(0);
    });
  const read = (host: RottingHost, block: number, bytes = BLOCK): number | 'EIO' | undefined =>
    using(host, (opener) => {
      const into = new Uint8Array(bytes);
      let error: number | undefined;
      host.machine.input(() => opener.read(block * BLOCK, into, { onIoDone: (code) => (error = code) }));
      world.runUntil(() => error !== undefined, 2000, 5);
      return error === undefined ? undefined : error === 0 ? into[0] : 'EIO';
    });
  const link = (host: RottingHost, isUp: boolean): void => {
    for (const other of cluster.hosts) if (other !== host) setLink(world, host, other, isUp);
    world.run(15_000);
  };
  const restart = (...hosts: readonly RottingHost[]): void => {
    for (const host of hosts) host.machine.stop('power-lost');
    world.run(15_000);
    for (const host of hosts) cluster.boot(host);
    world.run(30_000);
  };
  /** Only alpha has NEW, and cannot read these blocks. */
  const loseBlocks = (blocks: readonly number[]): void => {
    link(b, false);
    write(a, NEW, 0, 300);
    for (const block of blocks) a.rot(block);
    link(b, true);
    world.run(30_000);
  };
  write(a, OLD, 0, 300);
  a.primary();
  world.run(2000);
  return { cluster, world, a, b, using, write, read, link, restart, loseBlocks };
}

describe.each([{}, { 'csums-alg': 'crc32c' }, { protocol: 'A' }])(
  'a block without a good copy, with %j',
  (net) => {
    test('is the only one that is lost, on every node, also after a restart, until it is written', () => {
      const { cluster, a, b, read, write, restart, loseBlocks } = started({ hasClient: true, net });
      loseBlocks([4]);
      expect([a.disk, b.disk, a.badBlocks, b.badBlocks]).toEqual([UpToDate, UpToDate, [4], [4]]);
      a.secondary();
      const readEverywhere = (block: number) => cluster.hosts.map((host) => read(host, block));
      expect([3, 4, 5].map(readEverywhere)).toEqual([NEW, 'EIO', NEW].map((one) => [one, one, one]));
      restart(...cluster.hosts);
      expect([a.badBlocks, b.badBlocks, readEverywhere(4)]).toEqual([[4], [4], ['EIO', 'EIO', 'EIO']]);
      write(b, LATEST, 4);
      restart(...cluster.hosts);
      expect([a.badBlocks, b.badBlocks, readEverywhere(4)]).toEqual([[], [], [LATEST, LATEST, LATEST]]);
      expect(
        cluster.hosts.flatMap((host) => host.peerFaults).filter((text) => !text.startsWith('no-answer')),
      ).toEqual([]);
    });
  },
);

describe('a lost block', () => {
  test('stays lost when the disk that could not read it is resynced from the other one', () => {
    const { world, a, b, read, loseBlocks } = started();
    loseBlocks([4]);
    a.secondary();
    a.machine.medium('/dev/sda').writeNow(4 * BLOCK, filled(0));
    a.must({ command: 'invalidate', minor: 0 });
    world.run(30_000);
    expect([a.disk, a.badBlocks, read(a, 4), read(b, 4), read(a, 5)]).toEqual([
      UpToDate,
      [4],
      'EIO',
      'EIO',
      NEW,
    ]);
  });
  test('is named on a node without a disk that has failed to read it, until it is written', () => {
    const { cluster, world, a, loseBlocks } = started({ hasClient: true });
    const client = cluster.host(2);
    loseBlocks([4]);
    a.secondary();
    client.primary();
    const opener = client.open(true);
    client.machine.input(() => opener.read(4 * BLOCK, filled(0), { onIoDone: () => undefined }));
    world.run(2000);
    expect(client.findings).toMatchObject([
      { id: 'bad-blocks', meaning: expect.stringContaining('16384+4096') },
    ]);
    client.write(opener, 4 * BLOCK, filled(LATEST));
    expect(client.findings).toEqual([]);
  });
  test('is no hole', () => {
    const { world, a, b, using, link } = started();
    a.rot(400);
    b.must({ command: 'invalidate', minor: 0 });
    world.run(30_000);
    a.secondary();
    link(a, false);
    let extents: readonly Extent[] = [];
    using(b, (opener) => {
      b.machine.input(() => opener.findExtents(400 * BLOCK, BLOCK, 2, (found) => (extents = found)));
      world.run(100);
    });
    expect([b.badBlocks, extents]).toEqual([[400], [{ length: BLOCK, isHole: false }]]);
  });
  test('is healed sector by sector', () => {
    const { world, a, b, using, read, link, loseBlocks } = started();
    loseBlocks([4]);
    a.secondary();
    link(a, false);
    for (const sector of range(8)) {
      expect(read(b, 4)).toBe('EIO');
      using(b, (opener) => b.write(opener, 4 * BLOCK + 512 * sector, new Uint8Array(512).fill(LATEST)));
    }
    world.run(100);
    expect([read(b, 4), b.badBlocks]).toEqual([LATEST, []]);
  });
  test('comes back if the read error passes', () => {
    const { world, a, b, read, restart, loseBlocks } = started();
    a.replacesSectors = false;
    a.unreadable.add(4);
    loseBlocks([]);
    expect(b.badBlocks).toEqual([4]);
    a.unreadable.clear();
    restart(b);
    world.run(1000);
    expect([read(a, 4), b.block(4)[0], a.badBlocks, b.badBlocks]).toEqual([NEW, NEW, [], []]);
  });
  test('comes back with a third disk that has it', () => {
    const { cluster, world, a, b, write, link } = started({ disks: 3 });
    const c = cluster.host(2);
    link(b, false);
    write(a, NEW, 4);
    world.run(2000);
    link(c, false);
    a.rot(4);
    setLink(world, a, b, true);
    world.run(30_000);
    expect([b.disk, b.badBlocks]).toEqual([UpToDate, [4]]);
    link(c, true);
    world.run(30_000);
    expect(cluster.disks.map((host) => [host.block(4)[0], host.badBlocks])).toEqual(
      range(3).map(() => [NEW, []]),
    );
  });
});

describe('the source is repaired', () => {
  test('from a third disk', () => {
    const { cluster, loseBlocks } = started({ disks: 3 });
    loseBlocks([4]);
    expect(cluster.disks.map((host) => [host.disk, host.block(4)[0], host.badBlocks])).toEqual(
      range(3).map(() => [UpToDate, NEW, []]),
    );
  });
  test('from a target that is in sync there, before the resync ends', () => {
    const { world, a, b, read, write, link } = started();
    link(b, false);
    write(a, NEW, 100);
    b.must({ command: 'pause-sync', resource: 'r0', peerNodeId: 0, volume: 0 });
    link(b, true);
    a.rot(4);
    a.rot(100);
    world.run(1000);
    expect([b.disk, read(a, 4), read(a, 100), a.rotten]).toEqual([Inconsistent, OLD, 'EIO', [100]]);
  });
  test('from a crashed Primary, if nothing was written since', () => {
    const { cluster, world, a, b, read } = started();
    a.machine.stop('power-lost');
    world.run(15_000);
    b.rot(4);
    cluster.boot(a);
    cluster.awaitSync();
    expect(b.kernelLog()).toContain('Began resync as SyncSource');
    expect([a.badBlocks, b.badBlocks, b.rotten, read(b, 4)]).toEqual([[], [], [], OLD]);
  });
  test('but not from one that has missed a write', () => {
    const { cluster, world, a, b, read, write } = started();
    a.machine.stop('power-lost');
    world.run(15_000);
    write(b, NEW, 4);
    b.rot(4);
    cluster.boot(a);
    cluster.awaitSync();
    expect([read(a, 4), read(b, 4)]).toEqual(['EIO', 'EIO']);
  });
});

describe('a write of a part of an unreadable block', () => {
  function withSectors(shape: Partial<Shape> = {}) {
    const all = started(shape);
    /** All at once; each is a first sector and a count. Zeros are written by a request without data. */
    const writeSectors = (host: RottingHost, value: number, ...writes: readonly [number, number][]): void =>
      all.using(host, (opener) => {
        const errors: number[] = [];
        const waiter = { onIoDone: (error: number) => errors.push(error) };
        host.machine.input(() => {
          for (const [sector, sectors] of writes)
            if (value === 0) opener.zeroOut(sector * 512, sectors * 512, false, waiter);
            else opener.write(sector * 512, new Uint8Array(sectors * 512).fill(value), false, waiter);
        });
        all.world.run(10_000);
        expect(errors).toEqual(writes.map(() => 0));
      });
    const readSectors = (host: RottingHost, block: number): (number | 'EIO' | undefined)[] =>
      range(8).map((sector) => all.read(host, block + sector / 8, 512));
    return { ...all, writeSectors, readSectors };
  }
  const sectorsOf = (host: RottingHost, block: number) => range(8).map((at) => host.block(block)[at * 512]);

  test.each([0, 1])('is completed from the peer (on host %i)', (victim) => {
    const { cluster, a, writeSectors } = withSectors();
    for (const block of [4, 6, 7, 8, 10]) cluster.host(victim).rot(block, 5);
    writeSectors(a, NEW, [33, 1], [35, 1], [36, 1], [55, 10]);
    writeSectors(a, 0, [81, 2]);
    for (const host of cluster.disks) {
      expect([host.disk, host.badBlocks, host.rotten]).toEqual([UpToDate, [], []]);
      expect([4, 6, 7, 8, 10].map((block) => sectorsOf(host, block).join(''))).toEqual([
        '12122111',
        '11111112',
        '22222222',
        '21111111',
        '10011111',
      ]);
    }
  });
  test('costs the rest of that block if no disk has it, also after a restart, and no disk', () => {
    const { cluster, a, b, read, restart, writeSectors, readSectors } = withSectors({ disks: 3 });
    for (const host of cluster.disks) host.rot(4, 5);
    writeSectors(a, NEW, [32, 1], [34, 1]);
    const expected = [NEW, 'EIO', NEW, 'EIO', 'EIO', 'EIO', 'EIO', 'EIO'];
    expect([readSectors(a, 4), read(a, 5)]).toEqual([expected, OLD]);
    restart(...cluster.hosts);
    expect([readSectors(b, 4), cluster.disks.map((host) => host.disk)]).toEqual([
      expected,
      [UpToDate, UpToDate, UpToDate],
    ]);
  });
  test('does not detach the last disk, and reaches the peer that returns', () => {
    const { world, a, b, link, writeSectors, readSectors } = withSectors();
    link(b, false);
    a.rot(4);
    b.rot(4);
    writeSectors(a, NEW, [39, 1]);
    link(b, true);
    world.run(30_000);
    a.secondary();
    link(a, false);
    expect([a.disk, readSectors(b, 4)]).toEqual([UpToDate, [...range(7).map(() => 'EIO'), NEW]]);
  });
  test('gives up no data of a disk that reads nothing', () => {
    const { world, a, b } = withSectors();
    for (const block of range(a.machine.medium('/dev/sda').size / BLOCK)) b.unreadable.add(block);
    a.write(a.open(true), 4 * BLOCK, new Uint8Array(512).fill(NEW));
    world.run(2000);
    expect([b.disk, sectorsOf(b, 4).join('')]).toEqual([Diskless, '11111111']);
  });
});

describe('many read errors', () => {
  test('do not detach the last disk, and the resync ends', () => {
    const { a, b, read, loseBlocks } = started();
    loseBlocks(range(200, 50));
    expect([a.disk, b.disk, b.badBlocks, read(a, 49)]).toEqual([UpToDate, UpToDate, range(200, 50), NEW]);
  });
  test('leave the target Inconsistent if its list is full, until they are overwritten', () => {
    const { cluster, a, b, write, link, loseBlocks } = started();
    loseBlocks(range(MOST_LOST_RANGES + 5, 0, 2));
    expect([a.disk, b.disk, b.badBlocks.length]).toEqual([UpToDate, Inconsistent, MOST_LOST_RANGES]);
    write(a, LATEST, 0, 200);
    link(b, false);
    link(b, true);
    cluster.awaitSync();
    expect([a.badBlocks, b.badBlocks]).toEqual([[], []]);
  });
  test('get zeros only where the Inconsistent target has nothing, and that lets the resync end', () => {
    const { cluster, a, b, link, loseBlocks } = started();
    const blocks = range(MOST_LOST_RANGES + 2, 0, 2);
    loseBlocks(blocks);
    expect(a.findings.find(({ id }) => id === 'bad-blocks')?.steps).toMatchObject([
      { command: expect.stringContaining('--zero-lost') },
      { command: expect.stringContaining('disconnect') },
    ]);
    a.rot(250);
    expect(blocksIn(a.scrub({ repair: true, zeroLost: true }).all('repaired'))).toHaveLength(2);
    link(b, false);
    link(b, true);
    cluster.awaitSync();
    a.scrub({ repair: true, zeroLost: true });
    expect([a.badBlocks, b.badBlocks, a.rotten, a.block(250)[0]]).toEqual([[], [], [], NEW]);
  });
  test('that pass lose nothing: the resync waits for the disk', () => {
    const { world, a, b } = started();
    const faults = a.machine.faults('/dev/sda');
    faults.readError = 1;
    b.must({ command: 'invalidate', minor: 0 });
    world.run(5000);
    expect([a.disk, b.disk]).toEqual([UpToDate, Inconsistent]);
    faults.readError = 0.3;
    world.run(30_000);
    expect([b.disk, b.kernelLog().includes('Block lost')]).toEqual([UpToDate, false]);
  });
  test('on both disks detach only one', () => {
    const { world, a, b } = started();
    for (const block of range(BLOCKS)) (block % 2 === 0 ? a : b).rot(block);
    a.scrub();
    world.run(10_000);
    expect([a.disk, b.disk].sort()).toEqual([Diskless, UpToDate]);
  });
});

test('beside DRBD 8.4 the source detaches', () => {
  const { a, b, loseBlocks } = started({ protocolMax: 101 });
  loseBlocks([4]);
  expect([a.disk, b.disk]).toEqual([Diskless, Inconsistent]);
});

/** What a scrub has shown to be wrong stays on its disk, and a fresh copy does not help it to a majority. */
import { CopyComparisons } from '../../../src/daemon/scrub/compare-copies';
import { createMetadata } from '../../../src/simulation/metadata-tool';
import { setLink } from '../../engine/hosts/clients';
import { placeOf } from '../../engine/hosts/grown-disks';
import { BLOCK, blocksIn, filled, RottingCluster, type RottingHost } from './rotting-cluster';

const GOOD = 7;

/** Three disks with GOOD in their first 200 blocks. No host is Primary. */
function started(hasClient = false) {
  const cluster = new RottingCluster(3, { disks: 3, hasClient });
  const { world } = cluster;
  const [a, b, c] = [cluster.host(0), cluster.host(1), cluster.host(2)];
  const opener = a.open(true);
  for (let block = 0; block < 200; block++) a.write(opener, block * BLOCK, filled(GOOD));
  a.machine.input(() => opener.close());
  world.run(3000);
  const read = (host: RottingHost, block: number): number | 'EIO' | undefined => {
    const [reader, into] = [host.open(true), new Uint8Array(BLOCK)];
    let error: number | undefined;
    host.machine.input(() => reader.read(block * BLOCK, into, { onIoDone: (code) => (error = code) }));
    world.run(15_000);
    host.machine.input(() => reader.close());
    world.run(500);
    return error === 0 ? into[0] : 'EIO';
  };
  const replaceDisk = (host: RottingHost): void => {
    host.must({ command: 'detach', minor: 0, force: false, diskless: false });
    createMetadata(placeOf(host), 4);
    host.attach();
    world.run(1000);
    cluster.awaitSync();
  };
  return { cluster, world, a, b, c, read, replaceDisk };
}

describe.each([
  ['the scrubbing node', 0],
  ['another node', 1],
])('a block that the majority has found wrong on %s', (_name, index) => {
  function found(hasClient = false) {
    const all = started(hasClient);
    const wrong = all.cluster.host(index);
    wrong.rot(3);
    expect(blocksIn(all.a.scrub().all('damaged'))).toEqual([3]);
    all.world.run(1000);
    return { ...all, wrong };
  }

  test('is read from a peer, and repaired by that', () => {
    const { wrong, read } = found();
    expect([read(wrong, 3), wrong.rotten]).toEqual([GOOD, []]);
  });

  test('is not served to a diskless Primary', () => {
    const { cluster, read } = found(true);
    expect([0, 1, 2].map(() => read(cluster.host(3), 3))).toEqual([GOOD, GOOD, GOOD]);
  });

  test('fails to read while its node is alone, also after a restart', () => {
    const { cluster, world, wrong, read } = found();
    for (const other of cluster.hosts) if (other !== wrong) setLink(world, wrong, other, false);
    wrong.machine.stop('power-lost');
    cluster.boot(wrong);
    world.run(1000);
    expect([read(wrong, 3), read(wrong, 4)]).toEqual(['EIO', GOOD]);
  });

  test('is not copied by the resync after a power cut of its Primary', () => {
    const { cluster, world, wrong, read } = found();
    wrong.write(wrong.open(true), 100 * BLOCK, filled(8));
    for (const host of cluster.hosts) host.machine.stop('power-lost');
    for (const host of cluster.hosts) cluster.boot(host);
    world.run(30_000);
    cluster.awaitSync();
    expect(cluster.hosts.map((host) => [host.rotten, read(host, 3)])).toEqual(
      cluster.hosts.map(() => [[], GOOD]),
    );
  });

  test('can still be seen by the next scrub, which saves it before the repair', () => {
    const { a, wrong } = found();
    expect(wrong.badBlocks).toEqual([]);
    const run = a.scrub({ repair: true });
    expect([run.saved.map(({ host }) => host), blocksIn(run.all('repaired')), wrong.rotten]).toEqual([
      [wrong.name],
      [3],
      [],
    ]);
  });
});

test('more damage than the meta-data can list is repaired at once', () => {
  const { world, a, b, read } = started();
  const blocks = Array.from({ length: 100 }, (_, index) => 2 * index);
  for (const block of blocks) b.rot(block);
  expect(blocksIn(a.scrub().all('damaged')).length).toBeGreaterThanOrEqual(100);
  world.run(10_000);
  expect(b.rotten).toEqual(blocks.slice(0, 28));
  expect([read(b, 0), b.disk]).toEqual([GOOD, a.disk]);
});

describe('a disk is replaced', () => {
  test('damage that it has copied wins no majority, on whichever disk it was', () => {
    const { a, b, c, replaceDisk } = started();
    a.rot(3);
    b.rot(5);
    replaceDisk(c);
    expect(c.rotten).toHaveLength(1);
    const run = a.scrub({ repair: true });
    const [copied = -1] = c.rotten;
    expect(run.all('damaged').find(({ offset }) => offset === copied * BLOCK)?.wrong).toEqual([]);
    for (const block of [3, 5]) expect([a, b].some((host) => !host.rotten.includes(block))).toBe(true);
  });

  test.each([
    ['votes again', false],
    ['reports a difference, and does not vote', true],
  ])('its daemon compares it with both others: then it %s', (_name, isDamaged) => {
    const { world, a, c, replaceDisk } = started();
    if (isDamaged) a.rot(3);
    replaceDisk(c);
    const lines: string[] = [];
    const comparisons = new CopyComparisons(c.engine, { write: (_, line) => void lines.push(line) });
    for (let turn = 0; turn < 3; turn++) {
      c.machine.input(() => comparisons.review('r0', 0));
      world.run(10_000);
    }
    expect(lines).toEqual(isDamaged ? [expect.stringContaining("run 'udrbd scrub r0'")] : []);
    expect([
      ...(a.engine
        .copies('r0', 0)
        ?.copiedAt(3 * BLOCK)
        .keys() ?? []),
    ]).toEqual(isDamaged ? [c.name] : []);
  });

  test('it votes again after a scrub has found all disks equal', () => {
    const { world, a, b, c, replaceDisk } = started();
    replaceDisk(c);
    expect(a.scrub().all('damaged')).toEqual([]);
    world.run(1000);
    a.rot(3);
    b.rot(5);
    expect(blocksIn(a.scrub({ repair: true }).all('repaired'))).toEqual([3, 5]);
    expect([a.rotten, b.rotten]).toEqual([[], []]);
  });
});

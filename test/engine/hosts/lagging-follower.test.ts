/** Protocol A with three nodes: one peer is lost while the other lags by many seconds, as behind a proxy's buffer. */
import { type Opener } from '../../../src/engine/application-io';
import { type World } from '../../../src/simulation/world/world';
import { allInSync, type TestHost, threeInSync } from './two-hosts';

const LAG = 25_000;
const block = (fill: number): Uint8Array => new Uint8Array(4096).fill(fill);
const QUORUM = { quorum: 'majority' };

interface Cluster {
  readonly world: World;
  readonly a: TestHost;
  readonly b: TestHost;
  readonly c: TestHost;
  readonly file: Opener;
  readonly net: object;
  readonly resource: object;
}

const lagOf = ({ world, a, b }: Cluster) => world.network.link(a.address, b.address).lag;

/** Bravo lags, and charlie has just been killed. */
function afterTheLoss(resource: object, protocol = 'A'): Cluster {
  const net = { protocol, 'ko-count': 0 };
  const hosts = threeInSync(1, net, resource);
  const cluster = { ...hosts, file: hosts.a.open(true), net, resource };
  expect(hosts.a.write(cluster.file, 0, block(1))).toBe(0);
  hosts.world.run(5000);
  lagOf(cluster).data = LAG;
  hosts.c.machine.stop('process-killed');
  hosts.world.run(100);
  return cluster;
}

function timeOfWrite({ world, a, file }: Cluster, index: number): number {
  const began = world.now();
  expect(a.write(file, index * 4096, block(index + 1))).toBe(0);
  return world.now() - began;
}

function restart({ a, b, c, net, resource }: Cluster, host: TestHost): void {
  host.start();
  host.up(
    [a, b, c].filter((other) => other !== host),
    net,
    resource,
  );
}

function expectEqualWithoutFullSync({ world, a, b, c }: Cluster, since: number, written: number): void {
  const all = [a, b, c];
  expect(world.runUntil(() => allInSync(all), 10 * LAG)).toBe(true);
  world.run(2 * LAG);
  expect(allInSync(all)).toBe(true);
  for (const host of all) {
    expect(Buffer.compare(host.contents(), a.contents())).toBe(0);
    expect(host.log.filter((line) => parseFloat(line) > since).join('\n')).not.toContain('[4096 bits set]');
  }
  expect(a.contents()[written * 4096]).toBe(written + 1);
}

describe.each([
  ['without quorum', {}],
  ['with quorum', QUORUM],
])('%s', (_name, resource) => {
  test('the first write waits for a ping, and later ones for nothing', () => {
    const cluster = afterTheLoss(resource);
    expect(timeOfWrite(cluster, 1)).toBeLessThan(2500);
    expect(timeOfWrite(cluster, 2)).toBeLessThan(50);
    cluster.world.run(2 * LAG);
    expect(cluster.a.kernelLog()).not.toContain('bravo: conn( Connected ->');
    expect(Buffer.compare(cluster.a.contents(), cluster.b.contents())).toBe(0);
  });

  test('the lost peer returns while the other still lags', () => {
    const cluster = afterTheLoss(resource);
    const since = cluster.world.now();
    timeOfWrite(cluster, 1);
    restart(cluster, cluster.c);
    for (let index = 2; index < 16; index++) {
      timeOfWrite(cluster, index);
      cluster.world.run(1000);
    }
    lagOf(cluster).data = 0;
    expectEqualWithoutFullSync(cluster, since, 15);
  });

  test.each(['a', 'b'] as const)('host %s loses power before the new UUID has arrived', (name) => {
    const cluster = afterTheLoss(resource);
    const { world, a, c, file } = cluster;
    const since = world.now();
    timeOfWrite(cluster, 1);
    a.machine.input(() => file.flush({ onIoDone: () => undefined }));
    world.run(1000);
    cluster[name].machine.stop('power-lost');
    lagOf(cluster).data = 0;
    world.run(LAG);
    restart(cluster, c);
    world.run(15_000);
    restart(cluster, cluster[name]);
    expectEqualWithoutFullSync(cluster, since, 1);
  });
});

test('under protocol B the write is not sent before the peer has the UUID', () => {
  expect(timeOfWrite(afterTheLoss({}, 'B'), 1)).toBeGreaterThan(2 * LAG);
});

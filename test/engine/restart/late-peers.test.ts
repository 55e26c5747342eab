/** On an overloaded node, the peers of a crashed diskless Primary connect late, and lose their connections again. */
import { type TestHost } from '../hosts/two-hosts';
import { RestartingCluster } from './restarting-cluster';

function crashedClient(disks: number) {
  const cluster = new RestartingCluster({ disks, clients: 1 });
  const [alpha, bravo] = cluster.named;
  const client = cluster.hosts[disks] as TestHost;
  cluster.startWriting(client);
  return { cluster, alpha, bravo, client, start: cluster.crashDaemon(client) };
}

/** The client has resumed with alpha alone, and loses it before alpha has stored a new current UUID. */
function losesOnlyDisk() {
  const crashed = crashedClient(2);
  const { cluster, alpha, bravo, client, start } = crashed;
  cluster.cut(client, bravo);
  const restart = start();
  cluster.until(() => client.machine.alive && cluster.isPrimary(client));
  cluster.cut(client, alpha);
  cluster.world.run(15_000);
  return { ...crashed, restart };
}

test('no request fails if the next disk has stayed attached', () => {
  const { cluster, alpha, client, restart } = losesOnlyDisk();
  cluster.heal();
  cluster.cut(client, alpha);
  cluster.settle();
  cluster.heal();
  cluster.expectResumed(restart);
  cluster.expectAllWritten();
  expect([...client.engine.minors.values()].map(({ io }) => io.flushFails)).toEqual([undefined]);
});

test('the next flush fails if the next disk has lost power', () => {
  const { cluster, alpha, bravo, client, restart } = losesOnlyDisk();
  cluster.powerOff(alpha);
  cluster.powerOff(bravo);
  cluster.heal();
  cluster.start(alpha);
  cluster.start(bravo);
  cluster.endOf(restart);
  cluster.world.run(15_000);
  expect([...client.engine.minors.values()].map(({ io }) => io.flushFails)).toEqual(['once']);
});

describe('two disks have lost power, and the third cannot be reached', () => {
  function waiting() {
    const { cluster, alpha, bravo, client, start } = crashedClient(3);
    for (const host of [alpha, bravo, client]) cluster.cut(cluster.named[2], host);
    for (const host of [alpha, bravo]) cluster.powerOff(host);
    for (const host of [alpha, bravo]) cluster.start(host);
    const restart = start();
    cluster.world.run(60_000);
    return { cluster, restart };
  }

  test('I/O resumes when it connects a minute later', () => {
    const { cluster, restart } = waiting();
    expect(restart.ended).toBeUndefined();
    cluster.heal();
    cluster.expectResumed(restart);
    cluster.expectAllWritten();
  });

  test('I/O fails after 90 seconds if it stays away', () => {
    const { cluster, restart } = waiting();
    cluster.world.run(31_000);
    expect(restart.ended).toMatch(/^failed: charlie did not connect in time/);
  });
});

/** A reload fails no request anywhere; after a crash I/O goes on unless another node may have written. */
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { dueResyncs } from '../../../src/engine/reconcile/due-resyncs';
import { type TestHost } from '../hosts/two-hosts';
import { type Restart, RestartingCluster } from './restarting-cluster';

const failing = { 'on-no-quorum': 'io-error', 'on-no-data-accessible': 'io-error' };
const copies = { 'quorum-minimum-redundancy': 'majority' };
const layouts = {
  'two disks without quorum': { disks: 2, resource: { quorum: 'off', ...failing } },
  'two disks with fencing': {
    disks: 2,
    resource: { quorum: 'off' },
    net: { fencing: 'resource-and-stonith' },
  },
  'three disks that suspend I/O': { disks: 3, resource: copies },
  'three disks that fail I/O': { disks: 3, resource: { ...copies, ...failing } },
  'two disks and a tiebreaker that suspend I/O': { disks: 2, clients: 1 },
  'two disks and a tiebreaker that fail I/O': { disks: 2, clients: 1, resource: failing },
  'three disks and a client that fail I/O': { disks: 3, clients: 1, resource: { ...copies, ...failing } },
};
type Layout = ConstructorParameters<typeof RestartingCluster>[0];

function writing(layout: Layout, primary: 'first' | 'last' = 'first'): [RestartingCluster, TestHost] {
  const cluster = new RestartingCluster(layout);
  for (const { machine } of cluster.hosts)
    machine.helperScript = ({ command }) =>
      command === 'fence-peer' ? { exitCode: 4, takes: 10 } : undefined;
  const host = primary === 'first' ? cluster.named[0] : (cluster.hosts.at(-1) as TestHost);
  cluster.startWriting(host);
  return [cluster, host];
}
/** KiB of each resync that the host has begun as the source. */
const resyncs = (host: TestHost): number[] =>
  [...host.kernelLog().matchAll(/Began resync as SyncSource \(will sync (\d+) KB/g)].map(([, kib]) =>
    Number(kib),
  );

const isSettled = ({ engine }: TestHost): boolean =>
  [...engine.minors.values()].every(
    (device) =>
      dueResyncs(device).length === 0 &&
      device.peerDevices.every(({ now }) => now.repl === ReplicationState.Established),
  );

const cases = Object.entries(layouts).flatMap(([name, layout]) => [
  [name, layout, 'first'] as const,
  ...('clients' in layout ? [[`${name}, diskless Primary`, layout, 'last'] as const] : []),
]);

test.each([14, 70, 98, 140])(
  'the resyncs after a reload at %i ms end although a diskless Primary never pauses',
  (moment) => {
    const [cluster] = writing(layouts['three disks and a client that fail I/O'], 'last');
    cluster.world.run(moment);
    cluster.expectResumed(cluster.reload(cluster.hosts[(moment / 7) % 3] as TestHost));
    cluster.world.run(4000);
    expect(cluster.hosts.every(isSettled)).toBe(true);
    expect(cluster.hosts.flatMap(resyncs).length).toBeLessThan(5);
    cluster.expectAllWritten();
  },
);

test('a diskless Primary whose peers do not return after its reload runs its handlers', () => {
  const [cluster, client] = writing(layouts['two disks and a tiebreaker that suspend I/O'], 'last');
  cluster.reload(client);
  cluster.until(() => !client.machine.alive);
  for (const host of cluster.hosts.slice(0, 2)) cluster.powerOff(host);
  cluster.world.run(5000);
  expect(client.kernelLog()).not.toMatch(/ (quorum-lost|pri-on-incon-degr)/);
  cluster.world.run(20_000);
  expect(client.kernelLog()).toContain(' quorum-lost');
  expect(client.kernelLog()).toContain(' pri-on-incon-degr');
});

describe.each(cases)('%s', (_, layout, primary) => {
  test('each host is reloaded in turn, within a second', () => {
    const [cluster] = writing(layout, primary);
    for (const host of cluster.hosts) {
      const began = cluster.world.now();
      cluster.expectResumed(cluster.reload(host));
      expect(cluster.world.now() - began).toBeLessThan(1000);
      cluster.world.run(1500);
      cluster.until(() => cluster.hosts.every(isSettled));
    }
    cluster.expectAllWritten();
    cluster.world.run(30_000);
    expect(cluster.logs()).not.toMatch(/ (fence-peer|quorum-lost|pri-on-incon-degr)/);
  });

  test.each([0, 30, 400])('all hosts are reloaded %i ms apart: those that are refused try again', (apart) => {
    const [cluster] = writing(layout, primary);
    for (let left = [...cluster.hosts].reverse(), round = 0; left.length > 0; round++) {
      expect(round).toBeLessThan(8);
      const restarts = left.map((host): Restart => {
        const restart = cluster.reload(host);
        cluster.world.run(apart + round);
        return restart;
      });
      const ends = restarts.map((restart) => cluster.endOf(restart));
      if (ends.some((end) => end?.startsWith('failed'))) throw new Error(`${ends.join()}\n${cluster.logs()}`);
      left = left.filter((_host, index) => ends[index] !== 'resumed');
      cluster.world.run(1000);
    }
    cluster.expectAllWritten();
  });

  test("the Primary's daemon crashes three times, and only writes in flight are resynced", () => {
    const [cluster, host] = writing(layout, primary);
    cluster.writePause = 0;
    for (const moment of [300, 5, 1]) {
      cluster.world.run(moment);
      const began = cluster.world.now();
      cluster.expectResumed(cluster.crashDaemon(host)());
      expect(cluster.world.now() - began).toBeLessThan(2000);
    }
    cluster.expectAllWritten();
    expect(Math.max(0, ...resyncs(host))).toBeLessThan(4096);
  });

  test.each(['reload', 'crash'])('with a disk away, the Primary goes on after a %s', (what) => {
    const [cluster, host] = writing(layout, primary);
    const away = cluster.named[1];
    cluster.kill(away);
    cluster.settle();
    cluster.expectResumed(what === 'reload' ? cluster.reload(host) : cluster.crashDaemon(host)());
    cluster.expectWrites();
    cluster.start(away);
    cluster.expectAllWritten();
  });

  test('after a crash I/O fails if another node has written meanwhile', () => {
    const [cluster, host] = writing(layout, primary);
    const start = cluster.crashDaemon(host);
    const other = cluster.named[1];
    cluster.settle();
    cluster.promote(other);
    cluster.write(other, 0, 77);
    cluster.demote(other);
    expect(cluster.endOf(start())).toMatch(/^failed: a peer has (newer|different) data/);
    expect(cluster.isPrimary(host)).toBe(false);
    cluster.expectHealthy(77);
  });
});

const managed = ['three disks that fail I/O', 'two disks and a tiebreaker that fail I/O'] as const;

describe.each(managed)('%s, and one other fault', (name) => {
  function failDisk(cluster: RestartingCluster, host: TestHost, fails: boolean): void {
    cluster.hasBadDisk = fails;
    Object.assign(host.machine.faults('/dev/sda'), { readError: Number(fails), writeError: Number(fails) });
  }

  test.each([1, 2])('node %i is away, and the other Secondary crashes', (index) => {
    const [cluster] = writing(layouts[name]);
    const [away, needed] = [cluster.hosts[index], cluster.hosts[3 - index]] as [TestHost, TestHost];
    cluster.kill(away);
    cluster.settle();
    for (const moment of [0, 7, 1000]) {
      cluster.world.run(moment);
      cluster.expectResumed(cluster.crashDaemon(needed)());
      cluster.expectWrites();
    }
    cluster.start(away);
    cluster.expectAllWritten();
  });

  test.each([0, 1].flatMap((bad) => [0, 1, 2].map((crashed) => [bad, crashed])))(
    'the disk of node %i has failed, and node %i crashes',
    (bad, crashed) => {
      const [cluster] = writing(layouts[name]);
      const host = cluster.hosts[bad] as TestHost;
      failDisk(cluster, host, true);
      cluster.settle();
      for (const moment of [0, 7]) {
        cluster.world.run(moment);
        cluster.expectResumed(cluster.crashDaemon(cluster.hosts[crashed] as TestHost)());
        cluster.expectWrites();
      }
      failDisk(cluster, host, false);
      host.reattach();
      cluster.expectAllWritten();
    },
  );

  test.each([0, 3, 11])("the Primary's disk fails while its daemon is dead, after %i ms", (moment) => {
    const [cluster, host] = writing(layouts[name]);
    cluster.writePause = 0;
    cluster.world.run(300 + moment);
    const start = cluster.crashDaemon(host);
    failDisk(cluster, host, true);
    cluster.expectResumed(start());
    cluster.expectWrites();
    failDisk(cluster, host, false);
    host.reattach();
    cluster.expectAllWritten();
  });

  test('it does not go on without that disk if another node has written', () => {
    const [cluster, host] = writing(layouts[name]);
    const start = cluster.crashDaemon(host);
    failDisk(cluster, host, true);
    cluster.settle();
    cluster.promote(cluster.named[1]);
    cluster.write(cluster.named[1], 0, 77);
    cluster.demote(cluster.named[1]);
    expect(cluster.endOf(start())).toBe('failed: a peer has newer data');
  });
});

test.each([
  [0, 'reload', 1, 120],
  [2, 'crash', 1, 120],
  [2, 'crash', 0, 600],
])('the disk of node %i hangs during the %s of node %i', (index, what, restarted, timeout) => {
  const [cluster] = writing(layouts['three disks that fail I/O']);
  const [host, other] = [cluster.hosts[index], cluster.hosts[restarted]] as [TestHost, TestHost];
  host.must({ command: 'disk-options', minor: 0, options: { 'disk-timeout': timeout }, setDefaults: false });
  host.machine.faults('/dev/sda').slowest = 1e9;
  cluster.world.run(1500);
  cluster.expectResumed(what === 'reload' ? cluster.reload(other) : cluster.crashDaemon(other)());
  cluster.until(() => host.disk === DiskState.Diskless);
  cluster.expectWrites();
  expect(cluster.application?.errors).toEqual([]);
});

test('if the peer that the Primary needs stays dead, I/O fails after 15 seconds', () => {
  const [cluster, host] = writing(layouts['three disks that fail I/O']);
  const [, bravo, charlie] = cluster.named;
  cluster.kill(charlie);
  cluster.settle();
  cluster.kill(bravo);
  cluster.world.run(14_900);
  expect(cluster.application?.errors).toEqual([]);
  expect(host.engine.snapshots()[0]?.options['on-no-quorum']).toBe('io-error');
  cluster.world.run(200);
  expect(cluster.application?.errors.length).toBeGreaterThanOrEqual(4);
});

test('a host that the Primary needs for quorum is not reloaded, and stays UpToDate', () => {
  const [cluster] = writing(layouts['three disks that fail I/O']);
  const [, bravo, charlie] = cluster.named;
  cluster.kill(charlie);
  cluster.settle();
  expect(cluster.endOf(cluster.reload(bravo))).toMatch(/^refused: the Primary alpha cannot do without/);
  expect(bravo.disk).toBe(DiskState.UpToDate);
  cluster.start(charlie);
  cluster.expectAllWritten();
});

test('nor is one that a Primary with a failed disk needs', () => {
  const [cluster, host] = writing(layouts['three disks that fail I/O']);
  host.machine.faults('/dev/sda').writeError = 1;
  cluster.settle();
  expect(cluster.endOf(cluster.reload(cluster.named[1]))).toMatch(/^refused: the Primary has no disk/);
  host.machine.faults('/dev/sda').writeError = 0;
  host.reattach();
  cluster.expectAllWritten();
});

test.each([
  'two disks and a tiebreaker that suspend I/O',
  'two disks and a tiebreaker that fail I/O',
] as const)('%s: a Primary with a failed disk is reloaded', (name) => {
  const [cluster, host] = writing(layouts[name]);
  host.machine.faults('/dev/sda').writeError = 1;
  cluster.until(() => host.disk === DiskState.Diskless);
  cluster.world.run(500);
  cluster.expectResumed(cluster.reload(host));
  host.machine.faults('/dev/sda').writeError = 0;
  host.reattach();
  cluster.expectAllWritten();
});

test('a Primary that loses quorum by its reload fences nobody', () => {
  const [cluster, host] = writing({
    disks: 3,
    resource: { quorum: 'all' },
    net: { fencing: 'resource-and-stonith' },
  });
  cluster.expectResumed(cluster.reload(host));
  cluster.expectAllWritten();
  expect(cluster.logs()).not.toContain(' fence-peer');
});

test('of two nodes the crashed Primary is the source, also if its peer has dropped writes that were in flight', () => {
  const [cluster, host] = writing(layouts['two disks without quorum']);
  cluster.writePause = 0;
  for (let moment = 40; moment < 60; moment++) {
    cluster.world.run(moment);
    cluster.expectResumed(cluster.crashDaemon(host)());
  }
  cluster.expectAllWritten();
  expect(resyncs(host)).not.toEqual([]);
  expect(resyncs(cluster.named[1])).toEqual([]);
});

test('without shared memory the whole activity log is resynced', () => {
  const [cluster, host] = writing(layouts['three disks that suspend I/O']);
  const start = cluster.crashDaemon(host);
  host.sharedMemory = undefined;
  cluster.expectResumed(start());
  cluster.expectAllWritten();
  expect(resyncs(host)).toEqual([16384, 16384]);
});

test("a Primary that loses its peer during a crash keeps the tiebreaker's vote", () => {
  const [cluster, host] = writing(layouts['two disks and a tiebreaker that fail I/O']);
  const start = cluster.crashDaemon(host);
  cluster.cut(host, cluster.named[1]);
  cluster.expectResumed(start());
  expect(cluster.logs()).toContain('Would lose quorum, but using tiebreaker logic to keep');
});

test("the only other disk is reloaded while the Primary's disk hangs, and has all that it acknowledged", () => {
  const [cluster, host] = writing(layouts['two disks and a tiebreaker that suspend I/O']);
  host.must({ command: 'disk-options', minor: 0, setDefaults: false, options: { 'disk-timeout': 50 } });
  host.machine.faults('/dev/sda').slowest = 1e9;
  cluster.world.run(500);
  cluster.expectResumed(cluster.reload(cluster.named[1]));
  cluster.expectWrites();
  expect([host.disk, cluster.application?.errors]).toEqual([DiskState.Diskless, []]);
});

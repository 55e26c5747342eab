/** `primary --force` under `quorum-minimum-redundancy`, while no disk is UpToDate. */
// Differences from the kernel module that are tested here:
// - The forced disk is the only copy. udrbd: `majority` counts each other disk once it is UpToDate. Kernel module: -25.
import { QuorumCluster } from './quorum-cluster';
import { allInSync, threeInSync } from './two-hosts';

const POLICIES = ['suspend-io', 'io-error'];
const copiesOf = (copies: string | number, policy = 'suspend-io') => ({
  quorum: 'majority',
  'quorum-minimum-redundancy': copies,
  'on-no-quorum': policy,
});

function allOutdated(resource: object) {
  const cluster = new QuorumCluster({ disks: 3, resource });
  for (const host of cluster.hosts) host.must({ command: 'outdate', minor: 0 });
  return cluster;
}

test.each(POLICIES)('starts the first sync of three new disks (%s)', (policy) => {
  const { a, b, c } = threeInSync(1, {}, copiesOf('majority', policy));
  expect(allInSync([a, b, c])).toBe(true);
  expect(a.engine.minors.get(0)?.now.haveQuorum).toBe(true);
});

test.each(POLICIES)('revives three Outdated disks (%s)', (policy) => {
  const cluster = allOutdated(copiesOf('majority', policy));
  const [a] = cluster.named;
  cluster.promote(a, true);
  cluster.write(a, 0, 1);
  cluster.expectHealthy();
});

test('demands most disks again once the others are resynced', () => {
  const cluster = allOutdated(copiesOf('majority'));
  const [a, b, c] = cluster.named;
  cluster.promote(a, true);
  cluster.expectHealthy();
  for (const peer of [b, c]) peer.machine.faults('/dev/sda').writeError = 1;
  const write = cluster.beginWrite(a, 0, 1);
  cluster.settle();
  expect([cluster.hasQuorum(a), write.error]).toEqual([false, undefined]);
});

test('does not lower a number of copies that the configuration names', () => {
  const [a] = allOutdated(copiesOf(2)).named;
  expect(() => a.primary(true)).toThrow(/1 of 3 nodes up_to_date, need 2 for quorum-minimum-redundancy/);
});

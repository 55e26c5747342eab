/** Changes that more hosts have to hear of than two. */
// Differences from the kernel module that are tested here:
// - A node receives a two-phase commit from several neighbours. udrbd: only the first reply waits. Kernel module: each
//   reply waits for all downstream replies; in a cycle this deadlocks until `twopc-timeout`.
// - Many nodes connect at once, and their state changes collide. udrbd: they take turns, the lowest node id first.
//   Kernel module: each retries after 50 ms.
import { ConnectionState, ReplicationState } from '../../../src/contract/states';
import { roleRequest } from '../../../src/simulation/cluster/requests';
import { parseHistory } from '../../../src/simulation/history/parse-history';
import { ManagedCluster } from '../../../src/simulation/managed/managed-cluster';

const cluster = (hosts: number, log?: (line: string) => void): ManagedCluster =>
  new ManagedCluster(parseHistory(`hosts ${hosts}; luck 1`).layout, log);

test('twelve hosts that start together are hardly in the way of each other', () => {
  let prepared = 0;
  const { world, nodes } = cluster(12, (line) => {
    if (line.includes('Preparing cluster-wide state change')) prepared++;
  });
  expect(nodes).toHaveLength(12);
  for (const node of nodes) node.start();
  const areConnected = (): boolean =>
    nodes.every((one) =>
      nodes.every((two) => one === two || one.viewOf(two)?.repl === ReplicationState.Established),
    );
  expect(world.runUntil(areConnected, 5000, 5)).toBe(true);
  // 66 connections.
  expect(prepared).toBeLessThan(2 * 66);
});

test('hosts that ask each other in a circle get an answer', () => {
  const { world, nodes } = cluster(7);
  const { network } = world;
  // Each of 1, 2 and 3 knows two of 4, 5 and 6, which all know each other, and reaches the first of them sooner.
  const near = ['0-1', '0-2', '0-3', '1-4', '2-5', '3-6', '4-5', '5-6', '4-6'];
  const far = ['1-6', '2-4', '3-5'];
  const address = (id: number): string => nodes[id]?.address ?? '';
  for (let one = 0; one < 7; one++)
    for (let two = one + 1; two < 7; two++) {
      const pair = `${one}-${two}`;
      const latency = far.includes(pair) ? 20 : 0.1;
      for (const [from, to] of [
        [one, two],
        [two, one],
      ] as const) {
        Object.assign(network.link(address(from), address(to)), { latency, jitter: 0 });
        if (!near.includes(pair) && !far.includes(pair)) network.blackhole(address(from), address(to));
      }
    }
  for (const node of nodes) node.start();
  const isConnected = (pair: string): boolean => {
    const [one, two] = pair.split('-').map((id) => nodes[Number(id)]);
    return one && two ? one.viewOf(two)?.cstate === ConnectionState.Connected : false;
  };
  expect(world.runUntil(() => [...near, ...far].every(isConnected), 20_000, 5)).toBe(true);
  let answered = false;
  nodes[0]?.ask(roleRequest('primary', true), () => (answered = true));
  expect(world.runUntil(() => answered, 5000, 5)).toBe(true);
  expect(nodes[0]?.isPrimary).toBe(true);
});

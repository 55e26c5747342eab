/** A reloaded Primary takes its role back before it connects, so the cluster refuses it if another node was promoted meanwhile. */
import { type TestHost } from '../hosts/two-hosts';
import { RestartingCluster } from './restarting-cluster';
import { tracedOn } from '../../simulation/on-layout';

/** The lines of the trace, from the reload on. */
function play(layout: string, history: string): string[] {
  const { finding, trace } = tracedOn(layout, history);
  expect(finding).toBeUndefined();
  return trace.slice(trace.findIndex((line) => line.includes('--- reload')));
}

function expectErrorsAtFirstRefusal(trace: readonly string[]): void {
  const timeOf = (pattern: RegExp): number => parseFloat(trace.find((line) => pattern.test(line)) ?? '');
  const answered = timeOf(/Handshake to peer/);
  expect(timeOf(/after the reload: a peer was promoted meanwhile/) - answered).toBeLessThan(1000);
}

test('a Primary that has lost its disk and its peers is demoted soon enough to attach again', () => {
  const losesAll = 'slow-disk a 11,; slow-disk b 11,; pull b, 30000 ms; isolate b,; mend b,';
  const returns = 'slow-disk b 12,; write,; heal b c,; heal a b,; reload b';
  expectErrorsAtFirstRefusal(play('tiebreaker-io-error', `manager b; ${losesAll}; ${returns}`));
});

// The node with the lower id asks for the connect, and the other one votes.
describe.each(['16000 ms', '16000 ms; wait, 30000 ms'])('isolated for %s', (time) => {
  test.each(['a', 'c'])(
    'the users of %s get errors once a peer answers, not after the longest wait',
    (host) => {
      const isReplaced = `manager ${host}; idle; isolate ${host}, ${time}`;
      const returns = `heal a b,; heal a c,; heal b c,; reload ${host}; busy`;
      expectErrorsAtFirstRefusal(play('three-disks-io-error', `${isReplaced}; ${returns}`));
    },
  );
});

describe.each(['disconnect', 'retry-connect'])('with rr-conflict %s', (policy) => {
  test.each([0, 2])('node %i is demoted if its successor has written and is Secondary again', (index) => {
    const layout = { disks: 3, resource: { 'on-no-quorum': 'io-error' }, net: { 'rr-conflict': policy } };
    const cluster = new RestartingCluster(layout);
    const [former, successor] = [cluster.hosts[index], cluster.hosts[1]] as [TestHost, TestHost];
    former.primary();
    for (const other of cluster.hosts) if (other !== former) cluster.cut(former, other);
    cluster.until(() => cluster.hosts.every((other) => other === former || !cluster.sees(other, former)));
    cluster.promote(successor);
    cluster.write(successor, 1, 7);
    cluster.demote(successor);
    cluster.until(() => !cluster.hasQuorum(former));

    const reload = cluster.reload(former);
    cluster.heal();
    expect(cluster.endOf(reload)).toBe('failed: a peer has newer data');
    expect(cluster.isPrimary(former)).toBe(false);
  });
});

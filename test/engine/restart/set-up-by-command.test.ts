/** After a crash, a command has set the resource up before the daemon could: the resumption only waits for it. */
import { nodesIn } from '../../../src/engine/node-mask';
import { type Resource } from '../../../src/engine/model/objects';
import { recordOf, type ResourceRecord } from '../../../src/engine/restart/resource-record';
import { Resumption } from '../../../src/engine/restart/resumption';
import { QuorumCluster } from '../hosts/quorum-cluster';
import { type TestHost } from '../hosts/two-hosts';

const resourceOf = ({ engine }: TestHost): Resource => engine.resources.get('r0') as Resource;

function deletePeer(host: TestHost, peer: TestHost): void {
  host.must({ command: 'del-peer', resource: 'r0', peerNodeId: peer.nodeId, force: true });
}

/** Returns what a further crash would leave behind while the resumption waits. */
function resume(host: TestHost, record: ResourceRecord): ResourceRecord {
  let forCrash = record;
  host.machine.input(() => {
    const resumption = new Resumption(host.engine, record, 'crash');
    resumption.whenReady(1000, () => undefined);
    forCrash = resumption.recordForCrash;
  });
  return forCrash;
}

test('a diskless node still counts a deleted disk as missing', () => {
  const cluster = new QuorumCluster({ disks: 2, clients: 1 });
  const [, bravo, client] = cluster.named;
  cluster.powerOff(bravo);
  deletePeer(client, bravo);
  const record = recordOf(resourceOf(client));
  expect(record.leftDisks).toEqual([bravo.nodeId]);
  cluster.kill(client);
  cluster.hosts.splice(cluster.hosts.indexOf(bravo), 1);
  cluster.start(client);
  cluster.settle();
  expect(recordOf(resourceOf(client)).leftDisks).toEqual([]);

  expect(resume(client, record).leftDisks).toEqual([bravo.nodeId]);
  cluster.settle();
  expect(recordOf(resourceOf(client)).leftDisks).toEqual([bravo.nodeId]);
});

test('a deleted disk that is connected again does not count as left', () => {
  const cluster = new QuorumCluster({ disks: 2, clients: 1 });
  const [, bravo, client] = cluster.named;
  deletePeer(client, bravo);
  const record = recordOf(resourceOf(client));
  expect(record.leftDisks).toEqual([bravo.nodeId]);
  cluster.kill(client);
  cluster.start(client);
  cluster.expectHealthy();

  resume(client, record);
  expect(nodesIn(resourceOf(client).leftDisks)).toEqual([]);
});

test('a tiebreaker that has voted with one disk does not get back the vote that it kept for the other', () => {
  const cluster = new QuorumCluster({ disks: 2, clients: 1 });
  const [alpha, bravo, tiebreaker] = cluster.named;
  const record = recordOf(resourceOf(tiebreaker));
  expect(record.votes).toContain(bravo.nodeId);
  cluster.kill(tiebreaker);
  cluster.cut(bravo, tiebreaker);
  cluster.start(tiebreaker);
  cluster.until(() => cluster.sees(tiebreaker, alpha));

  expect(resume(tiebreaker, record).votes).not.toContain(bravo.nodeId);
  cluster.settle();
  expect(recordOf(resourceOf(tiebreaker)).votes).not.toContain(bravo.nodeId);
});

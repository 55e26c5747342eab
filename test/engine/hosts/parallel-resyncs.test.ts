/** max_parallel_resyncs: devices of a host take turns. */
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { limitResyncs } from '../../../src/engine/data/resync/parallel-resyncs';
import { INDEX_INTERNAL } from '../../../src/metadata/layout';
import { createMetadata, diskSizeFor } from '../../../src/simulation/metadata-tool';
import { type TestHost, twoHosts } from './two-hosts';

const MINORS = [0, 1, 2];

function addResource(host: TestHost, peer: TestHost, minor: number): void {
  const [resource, disk] = [`r${minor}`, `/dev/disk${minor}`];
  const on = { resource, peerNodeId: peer.nodeId };
  const end = ({ address }: TestHost) => ({ family: 'ipv4', host: address, port: 7000 + minor }) as const;
  host.machine.addDisk(disk, diskSizeFor(8192, 1));
  createMetadata({ medium: host.machine.medium(disk), index: INDEX_INTERNAL }, 1);
  host.must({ command: 'new-resource', resource, nodeId: host.nodeId, options: {} });
  host.must({ command: 'new-minor', resource, minor, volume: 0, options: {} });
  host.must({ command: 'new-peer', ...on, options: { _name: peer.name } });
  host.must({ command: 'new-path', ...on, local: end(host), remote: end(peer) });
  host.must({
    command: 'peer-device-options',
    ...on,
    volume: 0,
    options: { 'c-max-rate': 400 },
    setDefaults: false,
  });
  host.must({
    command: 'attach',
    minor,
    backingDevice: disk,
    metaDevice: disk,
    metaIndex: INDEX_INTERNAL,
    options: {},
  });
  host.must({ command: 'connect', ...on, tentative: false, discardMyData: false });
}
/** Connected; each takes ten seconds to sync once it is promoted. */
function threeResources() {
  const { world, a, b } = twoHosts();
  for (const minor of MINORS) {
    addResource(a, b, minor);
    addResource(b, a, minor);
  }
  world.run(15_000);
  const limit = (most: number): void => {
    for (const host of [a, b]) host.machine.input(() => limitResyncs(host.engine, most));
    world.run(100);
  };
  return { world, a, b, limit };
}
const promote = (host: TestHost, minor: number): void =>
  host.must({ command: 'primary', resource: `r${minor}`, force: true });
const receiving = ({ engine }: TestHost): number[] =>
  MINORS.filter(
    (minor) => engine.minors.get(minor)?.peerDevices[0]?.now.repl === ReplicationState.SyncTarget,
  );
const isThrough = ({ engine }: TestHost): boolean =>
  [...engine.minors.values()].every(({ now }) => now.disk === DiskState.UpToDate);

test('one resync after the other', () => {
  const { world, a, b, limit } = threeResources();
  limit(1);
  for (const minor of MINORS) promote(a, minor);
  world.runUntil(() => isThrough(b) || receiving(b).length > 1, 60_000, 1);
  expect(isThrough(b)).toBe(true);
});

test('a new limit holds for resyncs that run, and one that is paused gives up its turn', () => {
  const { world, a, b, limit } = threeResources();
  for (const minor of MINORS) promote(a, minor);
  world.run(1000);
  limit(1);
  expect(receiving(b)).toEqual([0]);
  expect(b.kernelLog()).toContain('resync-susp( no -> max-parallel )');
  for (const command of ['pause-sync', 'resume-sync'] as const) {
    a.must({ command, resource: 'r0', peerNodeId: b.nodeId, volume: 0 });
    world.run(100);
    expect(receiving(b)).toEqual([1]);
  }
  limit(0);
  expect(receiving(b)).toEqual(MINORS);
});

test('hosts that sync each other do not wait for each other', () => {
  const { world, a, b, limit } = threeResources();
  limit(1);
  for (const [host, resource] of [
    [a, 'r0'],
    [b, 'r1'],
  ] as const)
    host.machine.input(() => host.sendOnly({ command: 'primary', resource, force: true }, () => undefined));
  promote(a, 2);
  expect(world.runUntil(() => isThrough(a) && isThrough(b), 60_000)).toBe(true);
});

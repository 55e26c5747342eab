import { ErrorCode } from '../../../src/contract/codes';
import { type ControlEvent } from '../../../src/contract/events';
import { type ControlRequest } from '../../../src/contract/requests';
import { Placement } from '../../../src/daemon/workers/placement';
import { type Placed } from '../../../src/host-files/worker-files';

function host(stored: Placed[] = []) {
  const files = new Map<string, Placed>(stored.map((one) => [one.resource, one]));
  const placement = new Placement(
    {
      write: (placed) => Boolean(files.set(placed.resource, placed)),
      remove: (name) => void files.delete(name),
    },
    stored,
  );
  const report = (worker: number, resource: string, event: object): void =>
    placement.onEvent(worker, { resource, continues: false, ...event } as ControlEvent);
  const up = (resource: string, workers = [1, 2, 3]) => {
    const worker = placement.choose(resource, workers);
    const placed = placement.add(resource, worker);
    report(worker, resource, { kind: 'resource', action: 'create' });
    return placed;
  };
  return { files, placement, report, up };
}

const newMinor = (resource: string, minor: number): ControlRequest => ({
  command: 'new-minor',
  resource,
  minor,
  volume: 0,
  options: {},
});
const at = (port: number) => ({ family: 'ipv4', host: '10.0.0.1', port }) as const;
const newPath = (resource: string, local: number, remote: number): ControlRequest => ({
  command: 'new-path',
  resource,
  peerNodeId: 1,
  local: at(local),
  remote: at(remote),
});

test('a new resource goes to the worker with the fewest, and returns to its own after down', () => {
  const { up, report, files } = host();
  expect(['a', 'b', 'c', 'd'].map((name) => up(name).worker)).toEqual([1, 2, 3, 1]);
  report(1, 'a', { kind: 'resource', action: 'destroy' });
  report(3, 'c', { kind: 'resource', action: 'destroy' });
  expect([...files.keys()]).toEqual(['b', 'd']);
  expect(up('a').worker).toBe(1);
  expect(up('c', [1, 2]).worker).toBe(2);
});

test('a minor is taken from the moment that it is asked for, and free again if that fails', () => {
  const { up, placement, files } = host();
  const [a, b, request] = [up('a'), up('b'), newMinor('a', 5)];
  placement.begin(a, request);
  expect(files.get('a')?.minors).toEqual([5]);
  expect(placement.conflict(b, newMinor('b', 5))?.reply.code).toBe(ErrorCode.MinorOrVolumeExists);
  placement.end(a, request);
  expect(placement.conflict(b, newMinor('b', 5))).toBeUndefined();
});

test('a refused request in the same worker does not take a minor or an address from its owner', () => {
  const { up, placement, report } = host();
  const [a, b, c] = [up('a', [1]), up('b', [1]), up('c', [2])];
  report(1, a.name, { kind: 'device', action: 'create', minor: 5, volume: 0 });
  report(1, a.name, { kind: 'path', action: 'create', local: at(1), remote: at(2) });
  for (const request of [newMinor('b', 5), newPath('b', 1, 2)]) {
    placement.begin(b, request);
    placement.end(b, request);
  }
  const requests = [
    newMinor('c', 5),
    newPath('c', 1, 2),
    newPath('c', 1, 3),
    newPath('c', 3, 2),
    newPath('c', 2, 1),
  ];
  expect(requests.map((request) => placement.conflict(c, request)?.reply.code)).toEqual([
    ErrorCode.MinorOrVolumeExists,
    ErrorCode.LocalAndPeerAddress,
    ErrorCode.LocalAddress,
    ErrorCode.PeerAddress,
    undefined,
  ]);
});

test('an address that was given up is guarded for its next user in the same worker', () => {
  const { up, placement, report } = host();
  const [a, b, c] = [up('a', [1]), up('b', [1]), up('c', [2])];
  for (const action of ['create', 'destroy'])
    report(1, a.name, { kind: 'path', action, local: at(1), remote: at(2) });
  placement.begin(b, newPath('b', 1, 2));
  expect(placement.conflict(c, newPath('c', 1, 3))?.reply.code).toBe(ErrorCode.LocalAddress);
});

test('the next first worker routes by the files, until a worker has said what it has', () => {
  const { placement, files } = host([{ resource: 'a', worker: 2, order: 7, minors: [5] }]);
  expect(placement.workerOf({ minor: 5 })).toBe(2);
  expect(placement.add('b', 1).order).toBe(8);
  placement.replace(2, []);
  expect(placement.workerOf({ minor: 5 })).toBe(1);
  expect(files.has('a')).toBe(false);
});

/** The disk option `bitmap no` is for a disk without peers. */
import { ErrorCode } from '../../../src/contract/codes';
import { INDEX_INTERNAL } from '../../../src/metadata/layout';
import { applyActivityLog } from '../../../src/simulation/metadata-tool';
import { DATA_SECTORS, type TestHost, twoInSync } from './two-hosts';

const setBitmap = (host: TestHost, bitmap: boolean): number =>
  host.request({ command: 'disk-options', minor: 0, options: { bitmap }, setDefaults: false }).code;

test('a disk in use keeps its bitmap', () => {
  expect(setBitmap(twoInSync().a, false)).toBe(ErrorCode.InvalidRequest);
});

test('a disk without a bitmap gets peers only with one, in which everything is marked', () => {
  const { a, b } = twoInSync();
  const peer = { resource: 'r0', peerNodeId: b.nodeId };
  const addPeer = (): number => a.request({ command: 'new-peer', ...peer, options: { _name: b.name } }).code;
  a.secondary();
  a.must({ command: 'del-peer', ...peer, force: false });
  a.must({ command: 'detach', minor: 0, force: false, diskless: false });
  applyActivityLog({ medium: a.machine.medium('/dev/sda'), index: INDEX_INTERNAL });
  const disk = { backingDevice: '/dev/sda', metaDevice: '/dev/sda', metaIndex: INDEX_INTERNAL };
  a.must({ command: 'attach', minor: 0, ...disk, options: { bitmap: false } });
  expect(addPeer()).toBe(ErrorCode.InvalidRequest);
  expect(setBitmap(a, true)).toBe(ErrorCode.NoError);
  expect(addPeer()).toBe(ErrorCode.NoError);
  expect(a.engine.minors.get(0)?.backing?.bitmap.count(0)).toBe(DATA_SECTORS / 8);
});

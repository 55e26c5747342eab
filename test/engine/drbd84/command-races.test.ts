/** Commands that meet a limit of DRBD 8.4, or another command. */
import { ErrorCode, isSuccess } from '../../../src/contract/codes';
import { type ControlReply } from '../../../src/contract/requests';
import { volumeOf } from '../../../src/engine/drbd84/session';
import { newCurrentUuidByAdmin } from '../../../src/engine/uuid/new-current-uuid';
import { DISK } from '../hosts/grown-disks';
import { peerOf } from '../hosts/inside';
import { Pair } from './pair';

const RESIZE = { command: 'resize', minor: 0, assumePeerHasSpace: false, assumeClean: false } as const;

test.each([
  [96, ErrorCode.InvalidRequest],
  [100, ErrorCode.NoError],
])('new-minor for volume 1 while connected with protocol %i ends with %i', (protocol, code) => {
  const { ours } = new Pair(protocol).ready();
  expect(ours.request({ command: 'new-minor', resource: 'r0', minor: 1, volume: 1, options: {} }).code).toBe(
    code,
  );
});

test('a Primary that loses its disk before a resize is answered keeps its peer', () => {
  const { world, ours, old } = new Pair().ready();
  ours.primary();
  let reply: ControlReply | undefined;
  ours.machine.input(() => ours.sendOnly(RESIZE, (answer) => (reply = answer)));
  expect(world.runUntil(() => volumeOf(peerOf(ours, old)).onSizes !== undefined, 1000, 0.001)).toBe(true);
  ours.must({ command: 'detach', minor: 0, force: true, diskless: false });
  world.run(60_000);
  expect(ours.kernelLog()).not.toContain('not answered a resize');
  expect(isSuccess(reply?.code ?? ErrorCode.NoError)).toBe(false);
});

test('resize sends no UUID that is still being stored', () => {
  const { world, ours, old } = new Pair().ready();
  old.must({ command: 'detach', minor: 0, force: false, diskless: false });
  world.run(1000);
  const { device, connection } = peerOf(ours, old);
  const { link } = connection;
  const sendData = link.sendData.bind(link);
  const wasStored: boolean[] = [];
  link.sendData = (packet) => {
    if (packet.type === 'P_UUIDS') wasStored.push(!device.newUuid.isBeingStored);
    sendData(packet);
  };
  ours.machine.faults(DISK).slowest = 200;
  ours.machine.input(() => newCurrentUuidByAdmin(device, () => undefined));
  expect(device.newUuid.isBeingStored).toBe(true);
  expect(isSuccess(ours.request(RESIZE).code)).toBe(true);
  world.run(1000);
  expect(new Set(wasStored)).toEqual(new Set([true]));
});

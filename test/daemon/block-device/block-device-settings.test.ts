import {
  chooseBlockDevices,
  missingCapability,
} from '../../../src/daemon/block-device/block-device-settings';
import { chooseDriver } from '../../../src/daemon/block-device/choose-driver';

const nothing = (): undefined => undefined;
const noFuse = (): string => '/dev/fuse does not exist';

test("the machine's own host has block devices, others when asked to", () => {
  const own = chooseBlockDevices({}, '/run/udrbd', nothing);
  expect(own).toEqual({ kind: 'on', deviceDirectory: '/dev', driver: 'auto' });
  expect(chooseBlockDevices({}, '/tmp/lab/alpha', nothing)).toEqual({ kind: 'off', reason: undefined });
  const env = { UDRBD_BLOCK_DEVICES: 'yes', UDRBD_DEVICE_DIR: '/tmp/lab/dev/' };
  expect(chooseBlockDevices(env, '/tmp/lab/alpha', nothing)).toEqual({
    kind: 'on',
    deviceDirectory: '/tmp/lab/dev',
    driver: 'auto',
  });
  expect(chooseBlockDevices({ UDRBD_BLOCK_DEVICES: 'no' }, '/run/udrbd', nothing).kind).toBe('off');
});

test('what the machine lacks is an error only where block devices were asked for', () => {
  expect(chooseBlockDevices({}, '/run/udrbd', noFuse)).toEqual({
    kind: 'off',
    reason: '/dev/fuse does not exist',
  });
  expect(chooseBlockDevices({ UDRBD_BLOCK_DEVICES: 'yes' }, '/run/udrbd', noFuse)).toEqual({
    kind: 'refused',
    reason: 'UDRBD_BLOCK_DEVICES=yes asks for block devices, but /dev/fuse does not exist',
  });
});

test('misspelt settings are refused', () => {
  expect(chooseBlockDevices({ UDRBD_BLOCK_DEVICES: 'on' }, '/x', nothing).kind).toBe('refused');
  expect(chooseBlockDevices({ UDRBD_BLOCK_DRIVER: 'nbd' }, '/run/udrbd', nothing).kind).toBe('refused');
  const env = { UDRBD_BLOCK_DEVICES: 'yes', UDRBD_DEVICE_DIR: 'dev' };
  expect(chooseBlockDevices(env, '/x', nothing).kind).toBe('refused');
});

test.each([
  ['auto', { canGrow: true }, { driver: 'ublk' }],
  ['auto', { canGrow: false }, { driver: 'loop', text: expect.stringContaining('cannot grow') }],
  ['auto', { lack: 'no module' }, { driver: 'loop', text: 'loop and FUSE: no module' }],
  ['loop', { canGrow: true }, { driver: 'loop' }],
  ['ublk', { canGrow: false }, { driver: 'ublk', text: expect.stringContaining('cannot grow') }],
  ['ublk', { lack: 'no module' }, { refusal: 'UDRBD_BLOCK_DRIVER is ublk, but no module' }],
] as const)('UDRBD_BLOCK_DRIVER=%s on a kernel with %j', async (wish, support, choice) => {
  expect(await chooseDriver(wish, async () => support)).toMatchObject(choice);
});

test("root of a container lacks root's rights", () => {
  const status = (effective: string): string =>
    `Name:\tnode\nCapEff:\t${effective}\nCapBnd:\t000001ffffffffff\n`;
  expect(missingCapability(status('000001ffffffffff'))).toBeUndefined();
  // What docker and podman leave.
  expect(missingCapability(status('00000000a80425fb'))).toBe('CAP_SYS_ADMIN');
  expect(missingCapability(status('0000000000200000'))).toBe('CAP_MKNOD');
  expect(missingCapability('')).toBeUndefined();
});

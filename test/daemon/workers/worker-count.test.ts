import { mostWorkers } from '../../../src/daemon/workers/worker-count';

const GiB = 2 ** 30;

test.each([
  ['one for each processor', {}, 32, 256 * GiB, 32],
  ['one for each 512 MiB', {}, 32, 2 * GiB, 4],
  ['always one', {}, 32, GiB / 4, 1],
  ['as many as UDRBD_WORKERS says', { UDRBD_WORKERS: '3' }, 2, GiB, 3],
  [
    'one if NBD is served over TCP',
    { UDRBD_WORKERS: '3', UDRBD_NBD_LISTEN: '127.0.0.1:10809' },
    8,
    8 * GiB,
    1,
  ],
])('a host has %s', (_, env, processors, memory, wanted) => {
  expect(mostWorkers('/run/none', env, { processors, memory })).toBe(wanted);
});

test('a run directory whose path leaves no room for the sockets of further workers has one', () => {
  expect(mostWorkers(`/${'x'.repeat(88)}`, {}, { processors: 8, memory: 8 * GiB })).toBe(1);
});

test.each(['0', '-1', 'all', '1.5', '257'])('UDRBD_WORKERS=%s is refused', (text) => {
  expect(() => mostWorkers('/run/none', { UDRBD_WORKERS: text })).toThrow('is not a number from 1 to 256');
});

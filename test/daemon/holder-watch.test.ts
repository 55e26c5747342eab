import { HolderWatch } from '../../src/daemon/block-device/holder-watch';
import { type ServedDevice } from '../../src/daemon/block-device/served-device';
import { InputQueue } from '../../src/daemon/network/input-queue';
import { type Services } from '../../src/daemon/supervisor/services';
import { until } from '../until';

test('all who ask for the openers during a search share the next one', async () => {
  const searches: (() => void)[] = [];
  const services: Pick<Services, 'findStrongestHolders'> = {
    findStrongestHolders: () => new Promise((resolve) => searches.push(() => resolve([]))),
  };
  const device = { block: { device: 0 }, requests: { isQuiet: true } } as ServedDevice;
  const watch = new HolderWatch(
    () => [device],
    new InputQueue(() => undefined),
    () => 0,
    services as Services,
  );
  let answers = 0;
  const ask = (): Promise<number> => watch.refresh([device]).then(() => answers++);
  void ask();
  await until('the first search', () => searches.length === 1);
  const others = Array.from({ length: 100 }, ask);
  searches[0]?.();
  await until('the second search', () => searches.length === 2);
  expect(answers).toBe(1);
  searches[1]?.();
  await Promise.all(others);
  expect(searches).toHaveLength(2);
});

test('a device stays open for writing if the reader that a search has found has mounted it since', async () => {
  const reader = { command: 'mount', pid: 7, write: false, nonBlocking: false };
  const found = [reader, { ...reader, write: true, mountPoint: '/mnt' }];
  const requests = {
    ...{ isQuiet: true, isOpen: true, isWritable: true, changes: 0 },
    ...{ nameOpener: jest.fn(), noticeHolder: jest.fn(), close: jest.fn() },
  };
  const services = {
    findStrongestHolders: async () => [found.splice(0, 1)],
    isClaimed: async () => false,
    flushPageCache: async () => ++requests.changes > 0,
  };
  const device = { block: { device: 0 }, device: { minor: 0 }, requests } as unknown as ServedDevice;
  const queue = new InputQueue(() => undefined);
  await new HolderWatch(
    () => [device],
    queue,
    () => 1,
    services as unknown as Services,
  ).refresh([device]);
  expect(requests.close).not.toHaveBeenCalled();
});

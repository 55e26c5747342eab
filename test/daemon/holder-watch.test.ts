import { HolderWatch } from '../../src/daemon/block-device/holder-watch';
import { type ServedDevice } from '../../src/daemon/block-device/served-device';
import { InputQueue } from '../../src/daemon/network/input-queue';
import { type Services } from '../../src/daemon/supervisor/services';
import { until } from '../until';

test('all who ask for the openers during a search share the next one', async () => {
  const searches: (() => void)[] = [];
  const services: Pick<Services, 'findHolders'> = {
    findHolders: () => new Promise((resolve) => searches.push(() => resolve([]))),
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

/** Who has just closed a device does not hold it open any more, however quickly the next command comes. */
import { connectToDaemon } from '../../src/channel/client';
import { isSuccess } from '../../src/contract/codes';
import { Cluster } from './cluster';

let cluster: Cluster;
beforeAll(async () => (cluster = await Cluster.ready(2)));
afterAll(() => cluster.destroy());

test.each([true, false])(
  'writes, a close and a demotion at once (the writer waits for the end: %s)',
  async (waits) => {
    await cluster.run(0, 'drbdsetup', 'net-options', 'r0', '1', '--protocol=A');
    const control = await connectToDaemon({ env: cluster.env(0), start: false });
    for (let round = 0; round < 20; round++) {
      const role = { resource: 'r0', force: false };
      expect(isSuccess((await control.request({ command: 'primary', ...role })).code)).toBe(true);
      const writer = await cluster.open(0);
      for (let i = 0; i < 4; i++) await writer.write(i << 20, Buffer.alloc(1 << 20, round));
      const end = writer.close();
      if (waits) await end;
      const answer = await control.request({ command: 'secondary', ...role });
      expect({ round, ...answer }).toMatchObject({ round, infoTexts: [] });
      expect(isSuccess(answer.code)).toBe(true);
      await end;
    }
    control.close();
  },
);

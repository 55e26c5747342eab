/** With the timeouts of `udrbd init`, the database moves when its node is lost, and only then. The tests build on each other. */
import { MANAGERS } from '../../src/setup/cluster';
import { CLIENTS, ManagedDatabase, NODES } from './managed-database';
import { whatIsMissingFor } from './site';

jest.setTimeout(30 * 60_000);

for (const manager of MANAGERS) {
  const missing = whatIsMissingFor(manager);
  if (missing !== undefined) process.stderr.write(`SKIPPED: fail-over by ${manager}: ${missing}\n`);

  (missing === undefined ? describe : describe.skip)(manager, () => {
    let database: ManagedDatabase;
    let primary: string;
    const type = (node: string, script: string): Promise<string> => database.site.type(node, script);
    const commits = async (): Promise<number> =>
      Number(await database.sql(primary, 'select count(*) from commits'));
    const ALARMS = `(cat /run/udrbd/drbdd.log; journalctl -u corosync) | grep -E 'PingAck did not|Members left' || :`;

    async function expectNoFailOver(during: () => Promise<unknown>): Promise<void> {
      const alarms = (): Promise<string[]> => Promise.all(NODES.map((node) => type(node, ALARMS)));
      const before = await alarms();
      await during();
      expect([await database.settled(), await alarms()]).toEqual([primary, before]);
      const count = await commits();
      await database.site.becomes(primary, 'systemctl is-active load');
      expect(count).toBeGreaterThan(0);
    }

    beforeAll(async () => {
      database = new ManagedDatabase(manager);
      await database.setUp();
      primary = await database.settled();
      await type(primary, `su - postgres -c '${CLIENTS}/pgbench -iq'`);
      await database.startLoad(primary);
    });
    afterAll(() => database.destroy());

    test('no fail-over while each daemon is reloaded', () =>
      expectNoFailOver(async () => {
        for (const node of NODES) {
          await type(node, 'systemctl reload drbdd');
          await database.settled();
        }
      }));

    if (manager === 'pacemaker')
      test("the agent's commands start no Node", async () => {
        const status = `mkdir -p /run/no-node; ln -sf /bin/false /run/no-node/node
          PATH=/run/no-node:$PATH OCF_ROOT=/usr/lib/ocf OCF_RESKEY_drbd_resource=db OCF_RESOURCE_INSTANCE=drbd-db \\
            OCF_RESKEY_CRM_meta_notify=true /usr/lib/ocf/resource.d/linbit/drbd status || code=$?; test "$code" = 8`;
        await database.site.becomes(primary, `drbdsetup role db; ${status}`);
      });

    test('none while queries fill all processors', () =>
      expectNoFailOver(() =>
        type(
          primary,
          `n=$((4 * $(nproc) < 64 ? 4 * $(nproc) : 64)); su - postgres -c "${CLIENTS}/pgbench -c $n -j $n -T 30 -b select-only@50 -b simple-update@1"`,
        ),
      ));

    test('none on a link with 1 % loss and 20 ms each way', () =>
      expectNoFailOver(async () => {
        await database.site.hosts.link(primary, 'bad');
        const said = await type(primary, `su - postgres -c '${CLIENTS}/pgbench -N -c 4 -T 45'`);
        await database.site.hosts.link(primary, 'good');
        expect(Number(/latency average = (\d+)/.exec(said)?.[1])).toBeGreaterThanOrEqual(40);
      }));

    test('after a power cut, another node has every commit', async () => {
      const [lost, count] = [primary, await commits()];
      primary = (await database.strike(lost, 'power cut')).node;
      expect([primary === lost, (await commits()) > count]).toEqual([false, true]);
      await database.repair(lost, 'power cut');
      primary = await database.settled();
      await database.startLoad(primary);
    });

    test('--timeouts long reaches the running daemons', () =>
      expectNoFailOver(async () => {
        await type('n1', 'udrbd init --from db --timeouts long; udrbd apply db.res');
        for (const node of NODES) {
          expect(await type(node, 'drbdsetup show db')).toMatch(/ping-timeout\s+100;/);
          if (manager === 'pacemaker')
            expect(await type(node, 'corosync-cmapctl -g runtime.config.totem.token')).toMatch(/= 7000\n/);
        }
      }));
  });
}

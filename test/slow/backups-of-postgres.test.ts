/** Backups of a PostgreSQL under pgbench, restored into another resource, started and checked: `npm run backups`. */
import fs from 'node:fs';
import { DeviceLab, testWith } from '../e2e/device-lab';

const BACKUPS = 20;
const VERSIONS = '/usr/lib/postgresql';
const version = fs.existsSync(VERSIONS) ? fs.readdirSync(VERSIONS).sort().at(-1) : undefined;
const onMachine = testWith(
  'backups of PostgreSQL',
  ['mkfs.ext4', 'runuser'],
  version === undefined ? 'PostgreSQL is not installed' : undefined,
);

/** r0 is in use, and r1 takes the restores. Tables are on volume 0 and the WAL on volume 1, so both have to be of one moment. */
const FUNCTIONS = `set -e
pg() { runuser -u postgres -- ${VERSIONS}/${version}/bin/"$@"; }
mount_at() { mount \${A%0}$2 $1/data; mount \${A%0}$(($2 + 1)) $1/wal; }
start() { pg pg_ctl -D $1/data/db -w -t 200 -l $PWD/$1/log -o "-c listen_addresses= -k $PWD/$1" start || { cat $1/log; return 1; }; }
stop() { if [ -e $1/data/db/postmaster.pid ]; then pg pg_ctl -D $1/data/db -m immediate stop; fi; }
sql() { pg psql -h $PWD/$1 -Atc "$2"; }`;

const SET_UP = `chmod 755 . && mkdir -p {live,copy}/{data,wal}
on alpha drbdadm primary all
for minor in 0 1; do mkfs.ext4 -q -b 4096 \${A%0}$minor; done
mount_at live 0 && chown -R postgres live copy
pg initdb -k -D live/data/db -X $PWD/live/wal/db
ln -sfn ../../wal/db live/data/db/pg_wal
printf '%s\\n' 'shared_buffers = 1MB' 'min_wal_size = 32MB' 'max_wal_size = 48MB' 'checkpoint_timeout = 30s' >> live/data/db/postgresql.conf
sync -f live/data
start live
pg pgbench -h $PWD/live -i -q -s 2
sql live 'create extension amcheck'
pg pgbench -h $PWD/live -n -c 4 -R 150 -T 3600 > pgbench.log 2>&1 &`;

const BALANCES = `select (select count(*) from pgbench_history), (select sum(delta) from pgbench_history),
  (select sum(abalance) from pgbench_accounts), (select sum(tbalance) from pgbench_tellers), (select sum(bbalance) from pgbench_branches)`;

onMachine(
  `${BACKUPS} backups under pgbench restore, start, and pass pg_amcheck with balances that add up`,
  () =>
    DeviceLab.run('--resources 2 --volumes 2 --size 256M', async (lab) => {
      const sh = (script: string): Promise<string> => lab.sh(`${FUNCTIONS}\n${script}`);
      const committed = async (): Promise<number> =>
        Number(await sh(`sql live 'select count(*) from pgbench_history'`));
      try {
        await sh(SET_UP);
        await lab.untilSays(`${FUNCTIONS}\nsql live 'select count(*) > 100 from pgbench_history'`, /^t/);
        let last = 0;
        for (let round = 1; round <= BACKUPS; round++) {
          const host = round % 4 === 0 ? 'alpha' : 'beta';
          const freeze = round % 8 === 0 ? '--freeze' : '';
          const before = await committed();
          await sh(`rm -rf backup; on ${host} udrbd backup ${freeze} r0 backup`);
          const after = await committed();
          // The pid in that file is the live server's.
          await sh(
            'on alpha udrbd restore --yes r1 backup; mount_at copy 2; rm copy/data/db/postmaster.pid; start copy',
          );
          await sh('pg pg_amcheck -h $PWD/copy --heapallindexed --parent-check postgres');
          const [transactions = 0, sum, ...balances] = (await sh(`sql copy '${BALANCES}'`))
            .split('|')
            .map(Number);
          await sh('stop copy; umount copy/data copy/wal');
          process.stderr.write(
            `backup ${round} on ${host} ${freeze}: ${transactions} transactions (${before} before, ${after} after), sum ${sum}\n`,
          );
          expect(balances).toEqual([sum, sum, sum]);
          expect(transactions).toBeGreaterThanOrEqual(before);
          expect(transactions).toBeLessThanOrEqual(after);
          expect(transactions).toBeGreaterThan(last);
          last = transactions;
        }
      } finally {
        await lab.attempt(
          `${FUNCTIONS}\nset +e; for each in copy live; do stop $each; umount -l $each/data $each/wal; done`,
        );
      }
    }),
  3_600_000,
);

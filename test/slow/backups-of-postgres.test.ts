/** Backups of a PostgreSQL under pgbench, restored into another resource, started and checked. */
import fs from 'node:fs';
import { DeviceLab, oldKernel, testWith } from '../e2e/device-lab';
import { isRelease } from '../depth';
import { mountsFileSystems } from '../mount-turns';

mountsFileSystems();
const BACKUPS = isRelease ? 20 : 2;
const VERSIONS = '/usr/lib/postgresql';
const version = fs.existsSync(VERSIONS) ? fs.readdirSync(VERSIONS).sort().at(-1) : undefined;
const onMachine = testWith(
  'backups of PostgreSQL',
  ['mkfs.ext4', 'runuser', 'qemu-img', `${VERSIONS}/${version}/bin/pgbench`],
  oldKernel(),
);

/** r0 is in use, and r1 takes the restores. Tables are on volume 0 and the WAL on volume 1, so both have to be of one moment. */
const FUNCTIONS = `set -e
pg() { runuser -u postgres -- ${VERSIONS}/${version}/bin/"$@"; }
mount_at() { mount \${A%0}$2 $1/data; mount \${A%0}$(($2 + 1)) $1/wal; }
start() { pg pg_ctl -D $1/data/db -w -t 200 -l $PWD/$1/log -o "-c listen_addresses= -k $PWD/$1" start || { cat $1/log; return 1; }; }
stop() {
  [ -e $1/data/db/postmaster.pid ] || return 0
  read -r server < $1/data/db/postmaster.pid
  pg pg_ctl -D $1/data/db -m immediate stop || return
  # pg_ctl waits only until that file is gone. The server keeps the mount busy until it has exited.
  while grep -qs '^State:.[^Z]' /proc/$server/status; do sleep 0.05; done
}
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
          const host = round % 4 === 2 ? 'alpha' : 'beta';
          const freeze = round % 8 === 2 ? '--freeze' : '';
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

const POINTS = isRelease ? 30 : 8;
const IN_SYNC =
  'lab wait --timeout 300s --for replication=Established --for alpha.disk=UpToDate --for beta.disk=UpToDate';
const transactions = (count: number): string =>
  `count() { sql live 'select count(*) from pgbench_history'; }; goal=$(($(count) + ${count})); while [ $(count) -lt $goal ]; do sleep 0.1; done`;
const crash = (host: string): string => `kill -9 $(cat lab/${host}/run/drbdd.pid)`;

const BETWEEN = [
  `on beta drbdadm disconnect r0; ${transactions(30)}; on beta drbdadm connect r0`,
  crash('beta'),
  `lab power-off beta; ${transactions(30)}; lab start beta`,
  crash('alpha'),
  'on beta drbdd --reload; on alpha drbdd --reload',
  'fstrim live/data',
  'on beta drbdadm invalidate r0/1',
];
const GROW = `for host in alpha beta; do truncate -s +32M $(on $host drbdadm sh-ll-dev r0/0); done
on alpha drbdadm resize r0/0; ${IN_SYNC}`;

/** The file systems are frozen until all three backups have their moment. beta's chain and the full one are read under load. */
const threeBackups = (round: number): string => `thaw() { fsfreeze -u live/wal; fsfreeze -u live/data; }
fsfreeze -f live/data; fsfreeze -f live/wal; trap thaw EXIT
on alpha udrbd backup r0 chain-alpha --incremental
: > full.log; : > chain.log
on alpha udrbd backup r0 full-${round} 2> full.log & full=$!
on beta udrbd backup r0 chain-beta --incremental 2> chain.log & chain=$!
until [ $(grep -l 'current UUID\\|udrbd:' full.log chain.log | wc -l) = 2 ]; do sleep 0.05; done
thaw; trap 'cat chain.log' EXIT; wait $full; wait $chain`;

const equalsFull = (host: string, round: number): string =>
  `for volume in 0 1; do qemu-img compare -f raw -F qcow2 full-${round}/$volume.img chain-${host}/${String(round).padStart(6, '0')}-*.$volume.qcow2; done`;

onMachine(
  `each point of two chains of ${POINTS} under pgbench, with resyncs, crashes, power cuts and a resize, equals a full backup`,
  () =>
    // Beside pgbench a resync is only sure of c-min-rate, whose default needs 17 minutes for a volume.
    DeviceLab.run('--volumes 2 --size 256M --option c-min-rate=10M', async (lab) => {
      const sh = (script: string): Promise<string> => lab.sh(`${FUNCTIONS}\n${script}`);
      try {
        await sh(SET_UP);
        for (let round = 1; round <= POINTS; round++) {
          const event = round === POINTS / 2 ? GROW : BETWEEN[round % BETWEEN.length];
          await sh(`${transactions(30)}\n${event}\n${transactions(30)}\n${IN_SYNC}`);
          const said = await sh(threeBackups(round));
          const amounts = said.match(/\d+ .iB changed.*read/g) ?? [];
          process.stderr.write(
            `point ${round}: ${amounts.join(' | ').replaceAll(' since the last backup', '')}\n`,
          );
          expect({ said, incremental: amounts.length }).toEqual({ said, incremental: round === 1 ? 0 : 4 });
        }
        await sh('stop live');
        for (const host of ['alpha', 'beta']) {
          for (let round = 1; round <= POINTS; round++) await sh(equalsFull(host, round));
          expect(await sh(`udrbd backup --check chain-${host}`)).toContain(`all ${POINTS} points`);
        }
        await sh(
          'on beta udrbd backup r0 chain-beta --incremental --keep 5; udrbd backup --check chain-beta',
        );
        for (let round = POINTS - 3; round <= POINTS; round++) await sh(equalsFull('beta', round));
      } finally {
        await lab.attempt(`${FUNCTIONS}\nset +e; stop live; umount -l live/data live/wal`);
      }
    }),
  3_600_000,
);

/*
 * Instructions of a whole guest for each write to /dev/drbdN: udrbd with ublk, with loop and FUSE, and the kernel's DRBD 8.4.
 *   npx esbuild bench/instructions.ts --bundle --platform=node --log-level=error \
 *     --define:__dirname="'$PWD/test/kernel-peer/vm'" | node - [ROUNDS]
 * Debian's 6.12 runs on one emulated processor whose clock advances 1 ns for each instruction, so a busy machine does not matter.
 * Both hosts are in that guest, on RAM disks, and fio counts too. Wake-ups, caches and waiting do not. Needs fio and drbd-utils.
 */
import path from 'node:path';
import { stockImage } from '../test/kernel-peer/vm/guest-image';
import { asOneWord, Machine } from '../test/kernel-peer/vm/machine';

const rounds = Number(process.argv[2] ?? 3);
const JOBS = {
  'depth 1': '--iodepth=1',
  'depth 32': '--iodepth=32',
  'write and flush': '--iodepth=1 --fsync=1',
};

const PRELUDE = `set -e; cd /run
export PATH=${asOneWord(path.dirname(process.execPath))}:/usr/sbin:/usr/bin:/sbin:/bin UDRBD_BLOCK_DEVICES=yes UDRBD_RESIDENT=no UDRBD_CONFIG=/run/drbd.conf
on() { PATH=${asOneWord(path.resolve('bin'))}:$PATH __DRBD_NODE__=$1 UDRBD_RUN_DIR=/run/$1 UDRBD_DEVICE_DIR=/run/dev-$1 "\${@:2}"; }
kernel() { /lib/drbd/drbdsetup-84 "$@"; }`;
const CONFIGURATION = `global { usage-count no; cmd-timeout-short 600; }
resource r0 { device minor 0; meta-disk internal; net { ping-timeout 300; }
  on a { node-id 0; address 127.0.0.1:7789; disk /dev/ram0; }
  on b { node-id 1; address 127.0.0.2:7789; disk /dev/ram1; } }`;

/** Each is left as the next one needs it. */
const ofUdrbd = (driver: string): readonly (readonly [name: string, device: string, setUp: string])[] => [
  [
    `one host, ${driver}`,
    '/run/dev-a/drbd0',
    `export UDRBD_BLOCK_DRIVER=${driver}
    for host in a b; do
      [ ! -e $host/drbdd.pid ] || { pid=$(cat $host/drbdd.pid); kill $pid; while [ -e /proc/$pid/exe ]; do sleep 0.1; done; }
    done
    blkdiscard -fz /dev/ram0; blkdiscard -fz /dev/ram1
    for host in a b; do on $host drbdadm create-md --force r0; on $host drbdadm up r0; done
    on a drbdadm wait-connect r0; on a drbdsetup new-current-uuid --clear-bitmap 0; on a drbdsetup primary r0
    on a drbdadm disconnect r0`,
  ],
  [
    `two hosts, ${driver}`,
    '/run/dev-a/drbd0',
    'on a drbdadm connect r0; on b drbdadm adjust r0; on a drbdadm wait-sync r0; on a drbdadm dstate r0 | grep -x UpToDate/UpToDate',
  ],
];
const SETUPS = [
  [
    "one host, the kernel's DRBD 8.4",
    '/dev/drbd0',
    `echo /bin/true >/sys/module/drbd/parameters/usermode_helper
    for n in 0 1; do
      drbdmeta --force $n v08 /dev/ram$((n + 2)) internal create-md
      kernel new-resource k$n; kernel new-minor k$n $n 0; kernel attach $n /dev/ram$((n + 2)) /dev/ram$((n + 2)) internal
    done
    kernel primary 0 --force`,
  ],
  [
    "two hosts, the kernel's DRBD 8.4",
    '/dev/drbd0',
    `kernel connect k0 127.0.0.1:7790 127.0.0.1:7791 --protocol=C; kernel connect k1 127.0.0.1:7791 127.0.0.1:7790 --protocol=C
    for n in $(seq 600); do grep -q UpToDate/UpToDate /proc/drbd && break; sleep 0.1; done; grep UpToDate/UpToDate /proc/drbd`,
  ],
  ...ofUdrbd('ublk'),
  ...ofUdrbd('loop'),
] as const;

async function measure(run: (script: string) => Promise<string>, device: string): Promise<string[]> {
  const fio = async (job: string, writes: number): Promise<number> => {
    const text =
      await run(`fio --name=x --thread --filename=${device} --direct=1 --ioengine=libaio --rw=randwrite --bs=4k \\
      --size=3M --io_size=${writes * 4}k --norandommap --gtod_reduce=1 --output-format=json ${job}`);
    return 1e6 / (JSON.parse(text) as { jobs: [{ write: { iops: number } }] }).jobs[0].write.iops;
  };
  const cells = [(await fio(JOBS['write and flush'], 1000)).toFixed(0)];
  for (const job of Object.values(JOBS)) await fio(job, 5000);
  for (const job of Object.values(JOBS)) {
    const all: number[] = [];
    while (all.length < rounds) all.push(await fio(job, 2000));
    const sorted = all.sort((a, b) => a - b).map((value) => value.toFixed(0));
    cells.push(`${sorted[rounds >> 1]} (${sorted[0]} to ${sorted.at(-1)})`);
  }
  return cells;
}

async function main(): Promise<void> {
  const image = stockImage('6.12', ['crc32c_generic', 'loop', 'fuse', 'ublk_drv', 'brd', 'drbd']);
  const hardware = { name: 'guest', disks: [], forwards: [], hostFiles: true, countsInstructions: true };
  const machine = await Machine.boot(image, hardware);
  const run = async (script: string): Promise<string> => {
    const answer = await machine.run(
      `chroot /host /bin/bash -c ${asOneWord(`${PRELUDE}\n${script}`)}`,
      900_000,
    );
    if (answer.status !== 0) throw new Error(`${script}\n${answer.stdout}${answer.stderr}`);
    return answer.stdout;
  };
  const row = (cells: readonly string[]): boolean => process.stdout.write(`| ${cells.join(' | ')} |\n`);
  try {
    await run(`echo ${asOneWord(CONFIGURATION)} >drbd.conf`);
    row(['1,000 instructions for each 4k write', 'the first 1,000 with a flush', ...Object.keys(JOBS)]);
    for (const [name, device, setUp] of SETUPS) {
      await run(setUp);
      row([name, ...(await measure(run, device))]);
    }
  } finally {
    await machine.powerOff();
  }
}
void main();

/** Pull-ahead, resync without replication and several paths between a kernel DRBD 9 and us. */
import { until } from '../until';
import { hasBalancingTransport, onKernel } from './kernel-host';
import { Pair } from './pair';

const kernel = onKernel('long distance with a kernel peer');
let pair: Pair;
beforeAll(async () => {
  if (kernel.lab !== undefined) pair = await Pair.start(kernel.lab, 17888);
});
afterAll(async () => {
  if (kernel.lab !== undefined) await pair.end();
});

const PULL_AHEAD = [
  '--protocol=A',
  '--on-congestion=pull-ahead',
  '--congestion-fill=128k',
  '--ping-timeout=300',
];
const everyOther = (count: number, bytes: number): number[] =>
  Array.from({ length: count }, (_, i) => (i * 2 * bytes) / 4096);
const kernelWrites = (mebibytes: number): Promise<string> =>
  pair.kernel.sh(`dd if=/dev/urandom of=/dev/drbd0 bs=64k count=${mebibytes * 16} oflag=direct 2>/dev/null`);

/** What both have logged since the call. */
async function watchLogs(): Promise<() => Promise<{ ours: string; theirs: string }>> {
  const [ours, theirs] = [pair.ours.log().length, (await pair.kernel.log()).length];
  return async () => ({ ours: pair.ours.log().slice(ours), theirs: (await pair.kernel.log()).slice(theirs) });
}
async function expectEqualDisks(): Promise<void> {
  await pair.ours.setup('secondary', 'r0');
  await pair.kernel.sh('drbdsetup secondary r0');
  await pair.untilDisks('UpToDate', 'UpToDate');
  expect(await pair.difference()).toBeUndefined();
}

kernel.test('the kernel falls Behind us, and catches up', async () => {
  await pair.ready({ net: PULL_AHEAD });
  await pair.ours.setup('primary', 'r0');
  // The first write creates a new current UUID, for which the peer has to answer.
  await pair.ours.write([0]);
  const logs = await watchLogs();
  await pair.kernel.freeze(true);
  await pair.ours.write(everyOther(100, 65536), 65536);
  expect(await pair.ours.setup('status', 'r0')).toContain('replication:Ahead');
  await pair.kernel.freeze(false);
  await pair.untilDisks('UpToDate', 'UpToDate');
  const { ours, theirs } = await logs();
  expect(theirs).toMatch(/-> Behind \)[^]*Behind -> SyncTarget/);
  expect(ours).not.toContain('Connected ->');
  await expectEqualDisks();
});

kernel.test('we fall Behind the kernel, and catch up', async () => {
  await pair.ready({ net: PULL_AHEAD });
  await pair.kernel.sh('drbdsetup primary r0; dd if=/dev/zero of=/dev/drbd0 bs=4k count=1 oflag=direct');
  const logs = await watchLogs();
  const daemon = pair.ours.daemonPid();
  process.kill(daemon, 'SIGSTOP');
  const writing = kernelWrites(8);
  try {
    await until(
      () => 'the kernel to go Ahead',
      async () => (await logs()).theirs.includes('-> Ahead )'),
    );
  } finally {
    process.kill(daemon, 'SIGCONT');
  }
  await writing;
  await pair.untilDisks('UpToDate', 'UpToDate');
  const { ours } = await logs();
  expect(ours).toMatch(/-> Behind \)[^]*Behind -> SyncTarget/);
  expect(ours).not.toContain('Connected ->');
  await expectEqualDisks();
});

for (const target of ['ours', 'the kernel'])
  kernel.test(`a resync towards ${target} runs without replication until its last pass`, async () => {
    await pair.ready({
      net: ['--protocol=A'],
      peerDevice: ['--c-plan-ahead=0', '--resync-rate=4M', '--c-min-rate=0'],
    });
    const isOurs = target === 'ours';
    if (isOurs) await pair.kernel.sh('drbdsetup primary r0');
    else await pair.ours.setup('primary', 'r0');
    const logs = await watchLogs();
    if (isOurs) await pair.ours.setup('invalidate', '0');
    else await pair.kernel.sh('drbdsetup invalidate 0');
    await until(
      () => `the end of the resync\n${pair.tail()}`,
      async () => {
        await (isOurs ? kernelWrites(1) : pair.ours.write(everyOther(32, 4096)));
        return (await logs()).ours.includes('Resync done');
      },
    );
    const { ours, theirs } = await logs();
    expect(isOurs ? theirs : ours).toMatch(
      / replication\( yes -> no \)[^]* replication\( no -> yes \) \[enable-replication/,
    );
    await expectEqualDisks();
  });

const hasLbTcp = kernel.lab !== undefined && hasBalancingTransport();

(hasLbTcp ? test : test.skip)('both write over two paths with load-balance-paths', async () => {
  await pair.ready({ net: ['--load-balance-paths=yes'] });
  const [theirs, ours] = [pair.port + 2, pair.port + 3];
  await pair.kernel.sh(`drbdsetup new-path r0 0 ipv4:10.0.2.15:${theirs} ipv4:10.0.2.2:${ours}`);
  await pair.ours.setup('new-path', 'r0', '1', `ipv4:127.0.0.1:${ours}`, `ipv4:127.0.0.1:${theirs}`);
  const logs = await watchLogs();
  await until(
    () => `two established paths\n${pair.tail()}`,
    async () => (await pair.ours.setup('events2', '--now', 'r0')).match(/established:yes/g)?.length === 2,
  );
  await pair.ours.setup('primary', 'r0');
  await pair.ours.write(everyOther(6, 1 << 20), 1 << 20);
  await pair.ours.write(everyOther(200, 4096));
  await expectEqualDisks();
  await pair.kernel.sh('drbdsetup primary r0');
  await kernelWrites(8);
  await expectEqualDisks();
  expect((await logs()).ours).not.toContain('Connected ->');
});

/** Disk files reserve their space. Thin ones wait when all nodes run full together, and go on without any command. */
import fs from 'node:fs';
import { withPrograms } from '../programs';
import { asRoot, Storage } from '../storage';
import { until } from '../until';
import { type Machines, PORT } from './machines';
import { machinesWithSsh, typed } from './over-ssh';

const MIB = 1024 ** 2;
const storage = new Storage();
let machines: Machines;
let pool: string;
const udrbd = (line: string): Promise<string> => machines.must('a', 'env', ...typed(line));
const io = (host: string, ...commands: string[]): Promise<string> =>
  machines.must(
    host,
    'qemu-io',
    '-f',
    'raw',
    ...commands.flatMap((one) => ['-c', one]),
    `nbd+unix:///?socket=${machines.file(`run-${host}/drbd0.sock`)}`,
  );
const allocated = (host: string): number => Math.floor((fs.statSync(`${pool}/${host}`).blocks * 512) / MIB);
const logOf = (host: string): string => fs.readFileSync(machines.file(`run-${host}/drbdd.log`), 'utf8');
const onMachine = asRoot === test ? withPrograms('qemu-io') : asRoot;

async function init(hosts: string, folder: string, options: string): Promise<string> {
  [machines, pool] = [await machinesWithSsh(), folder];
  const nodes = [...hosts].map(
    (host) => `--node=${host}=${machines.address(host)} --disk=${host}=${pool}/${host}`,
  );
  return udrbd(`init r0 --port=${PORT} ${nodes.join(' ')} ${options}`);
}
const ext4 = (): string => storage.ext4(storage.loop(storage.image(80 * MIB)));

afterEach(async () => {
  await machines.destroy();
  await storage.clear();
});

onMachine('space is reserved, also after a discard and a growth; too large a size is refused', async () => {
  await init('ab', ext4(), '--size=16M');
  await udrbd('apply --yes r0.res');
  expect([...'ab'].map(allocated)).toEqual([16, 16]);
  await io('a', 'write -P 1 0 8M', 'discard 0 8M', 'write -z -u 8M 4M', 'read -P 0 0 12M');
  expect([...'ab'].map(allocated)).toEqual([16, 16]);
  await udrbd('init --from r0 --size=24M');
  await udrbd('apply --yes r0.res');
  expect([...'ab'].map(allocated)).toEqual([24, 24]);
  await udrbd('init --from r0 --size=1G');
  const { status, output } = await machines.on('a', 'env', ...typed('apply --yes r0.res'));
  expect([status, output]).toEqual([1, expect.stringMatching(/needs 1000 MiB[^]*--thin/)]);
});

onMachine.each([
  ['ext4', ext4],
  ['tmpfs', () => storage.tmpfs(64 * MIB)],
])('thin disks on %s that all run full outlast their timeouts, and go on', async (_, make) => {
  // A peer is dropped after 4 s, and a hanging disk is given up after 6 s: the order of init's values.
  await init(
    'abc',
    make(),
    '--size=16M --thin --option=disk-timeout=60 --option=ko-count=1 --option=timeout=40 --option=connect-int=5',
  );
  await udrbd('apply --yes r0.res');
  expect([...'abc'].map(allocated)).toEqual([0, 0, 0]);
  await machines.must('a', 'drbdadm', 'primary', 'r0');
  await machines.on(
    'a',
    'sh',
    '-c',
    `cat /dev/zero >${pool}/filler; sync -f ${pool}; cat /dev/zero >>${pool}/filler`,
  );
  const written = io('a', 'write -P 7 0 8M', 'flush');
  const why = async (): Promise<string> => (await machines.on('a', 'drbdadm', 'why', 'r0')).output;
  await until('the write has waited for 10 s', async () => /disk waits for space[^]*df -h/.test(await why()));
  fs.rmSync(`${pool}/filler`);
  await written;
  await machines.untilUpToDate('a', 3);
  expect([...'abc'].map(logOf).join()).not.toMatch(/-> Failed/);
  await machines.must('a', 'drbdadm', 'secondary', 'r0');
  await io('c', 'read -P 7 0 8M');
});

/** Whatever a second resource shares with r0, no command on it harms r0's data, disks, file or backups. */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import * as fc from 'fast-check';
import { seeds } from '../depth';
import { withPrograms } from '../programs';
import { type Machines, PORT } from './machines';
import { machinesWithSsh, typed } from './over-ssh';

const DATA = Buffer.alloc(1 << 20, 'r0 ');
const CHAIN = 'backup/r0/all-nodes';
let machines: Machines;

/** Half of the draws share nothing, so that some pairs get as far as the restore. */
const mostly = <T>(usual: T, ...shared: T[]) =>
  fc.oneof(
    { weight: 1, arbitrary: fc.constant(usual) },
    { weight: 1, arbitrary: fc.constantFrom(...shared) },
  );
const pairs = fc.record({
  disk: mostly('own', 'same', 'link', 'hard link', "peer's", 'backup'),
  mount: mostly('', '', '', 'disks', 'backup', 'link'),
  name: fc.constantFrom('web', 'web', 'r0'),
  numbers: mostly('free', 'free', 'free', 'port', 'minor'),
  isUp: fc.boolean(),
  dataOn: fc.constantFrom('', 'first', 'second'),
});
type Pair = typeof pairs extends fc.Arbitrary<infer T> ? T : never;
const harmless = { disk: 'own', mount: '', name: 'web', numbers: 'free', isUp: true, dataOn: '' } as const;
const drawn = fc.sample(pairs, {
  seed: 141,
  numRuns: seeds(40),
  examples: [
    harmless,
    { ...harmless, name: 'r0' },
    { ...harmless, disk: 'hard link', isUp: false, dataOn: 'second' },
    { ...harmless, disk: "peer's", dataOn: 'second' },
    { ...harmless, mount: 'disks' },
  ],
});

const udrbd = (host: string, line: string) => machines.on(host, 'env', ...typed(line));
const diskOf = (host: string): string => machines.file('disks', host);

/** All of r0 that a command could harm. */
function belongings(): unknown {
  const backups = fs.globSync(`${CHAIN}/0*`, { cwd: machines.folder }).sort();
  const sum = (file: string): string =>
    createHash('sha256')
      .update(fs.readFileSync(machines.file(file)))
      .digest('hex');
  return {
    disks: [...'ab'].map((host) => [
      fs.statSync(diskOf(host)).size,
      fs.readFileSync(diskOf(host)).subarray(0, DATA.length).equals(DATA),
    ]),
    files: [...backups, 'a/drbd.d/r0.res', 'b/drbd.d/r0.res'].map((file) => [file, sum(file)]),
  };
}

async function setUpR0(): Promise<void> {
  machines = await machinesWithSsh();
  fs.mkdirSync(machines.file('disks'));
  fs.writeFileSync(machines.file('data'), DATA);
  const nodes = [...'ab'].flatMap((host) => [
    `--node=${host}=${machines.address(host)}`,
    `--disk=${host}=${diskOf(host)}`,
  ]);
  await machines.must(
    'a',
    'udrbd',
    'init',
    'r0',
    ...nodes,
    `--port=${PORT}`,
    '--size=8M',
    '--timeouts=long',
    `--backup=${machines.file('backup')}`,
  );
  await machines.must('a', 'env', ...typed('apply --yes r0.res'));
  await machines.must(
    'a',
    'sh',
    '-ec',
    'drbdadm primary r0; udrbd restore --yes r0 data; drbdadm secondary r0; udrbd backup --nightly r0 backup',
  );
  fs.symlinkSync('disks', machines.file('link'));
  fs.linkSync(diskOf('a'), machines.file('hard'));
}
afterAll(() => machines?.destroy());

async function bring(state: 'up' | 'down'): Promise<void> {
  for (const host of 'ab') await machines.must(host, 'drbdadm', state === 'up' ? 'adjust' : 'down', 'r0');
  if (state === 'up') await machines.untilUpToDate('a', 2);
}

/** Whether the second resource was set up. One with r0's name has other nodes, and only r0's locks tell them of it. */
async function play(pair: Pair, folder: string): Promise<boolean> {
  const [first = '', second = ''] = pair.name === 'r0' && pair.mount === '' ? 'cd' : 'ab';
  const [point = ''] = fs.globSync(machines.file(CHAIN, '*.qcow2'));
  const disk = {
    own: machines.file(folder, 'first'),
    same: diskOf('a'),
    link: machines.file('link/a'),
    'hard link': machines.file('hard'),
    "peer's": diskOf('b'),
    backup: first === 'a' ? point : diskOf('b'),
  }[pair.disk];
  const file = path.join(folder, `${pair.name}.res`);
  const init = [
    `init ${pair.name} --output=${file} --size=8M --timeouts=long --backup=${machines.file(pair.mount === 'backup' ? folder : 'backup')}`,
    `--node=${first}=${machines.address(first)} --disk=${first}=${disk}`,
    `--node=${second}=${machines.address(second)} --disk=${second}=${machines.file(folder, 'second')}`,
    `--minor=${pair.numbers === 'minor' ? 0 : 1} --port=${pair.numbers === 'port' ? PORT : PORT + 1}`,
    ...(pair.mount === '' ? [] : [`--mount=${machines.file(pair.mount)}`]),
  ];
  const { status, output } = await udrbd(first, init.join(' '));
  if (status !== 0) {
    expect(output).toContain('would be hidden by the mount');
    return false;
  }
  if (!pair.isUp && first === 'a') await bring('down');
  const dataOn = pair.dataOn === '' ? '' : ` --data-on=${pair.dataOn === 'first' ? first : second}`;
  if (pair.dataOn === 'second')
    fs.writeFileSync(machines.file(folder, 'second'), Buffer.alloc(1 << 20, 'web'));
  const isApplied = (await udrbd(first, `apply --yes ${file}${dataOn}`)).status === 0;
  if (isApplied) {
    await udrbd(first, `backup --nightly --keep=1 ${pair.name} backup`);
    await machines.must(first, 'drbdadm', 'primary', pair.name);
    await machines.must(first, 'udrbd', 'restore', '--yes', pair.name, CHAIN);
  }
  await udrbd(first, `remove --yes --delete-data ${file}`);
  fs.rmSync(machines.file('backup/web'), { recursive: true, force: true });
  if (!pair.isUp && first === 'a') await bring('up');
  return isApplied;
}

withPrograms('qemu-img', 'qemu-nbd')(
  'apply, backup, restore and remove of one resource leave the other whole',
  async () => {
    await setUpR0();
    const [before, applied] = [belongings(), new Array<boolean>()];
    for (const [index, pair] of (await drawn).entries()) {
      applied.push(await play(pair, `pair-${index}`));
      expect([pair, belongings()]).toEqual([pair, before]);
    }
    expect(applied.slice(0, 5)).toEqual([true, true, false, false, false]);
    await bring('down');
    await bring('up');
  },
  1_800_000,
);

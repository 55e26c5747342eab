/** One command after the other on a host without peers, compared with what a real kernel and drbdsetup answered. */
import fs from 'node:fs';
import path from 'node:path';
import { Cluster } from './cluster';

const recorded = fs.readFileSync(
  path.join(__dirname, '../../fixtures/drbdsetup/real-9/one-node-commands.txt'),
  'utf8',
);
const DISK = '/dev/vda';

/** Exact commands whose answer is another one here, and why. */
const differences = new Map([
  ['del-path r0 1 ipv4:1.2.3.4:7 ipv4:1.2.3.5:7', 'the real text speaks of a network namespace'],
  ['get-gi r0 1 0', 'after a first attach the flag for an applied activity log stays until the next change'],
  ['show-gi r0 1 0', 'the same'],
  [
    'wait-connect-resource r0 --wfc-timeout=1',
    'a wait for a StandAlone connection fails (docs/differences.md)',
  ],
  ['wait-connect-connection r0 1 --wfc-timeout=1', 'the same'],
  ['wait-sync-volume r0 1 0 --wfc-timeout=1', 'the same'],
  ['wait-sync-resource r9', 'a wait for an unknown resource fails (docs/differences.md)'],
  ['forget-peer r0 3', 'it warns of an unknown peer (docs/differences.md)'],
]);

interface Case {
  readonly command: string;
  readonly wanted: string;
}
function casesOf(part: string): readonly Case[] {
  return part
    .split(/^== drbdsetup /m)
    .slice(1)
    .map((text) => {
      const end = text.indexOf('\n');
      const [, command = '', status = ''] = /^(.*): (\d+)$/.exec(text.slice(0, end)) ?? [];
      return { command, wanted: `${status}\n${text.slice(end + 1)}` };
    });
}
const plain = (text: string): string =>
  text
    // The kernel's device nodes are not ours.
    .replace(/^! .*sysfs node .*\n/gm, '')
    .replace(/[0-9A-F]{16}/g, (uuid) => (/^0+\d$/.test(uuid) ? uuid : 'UUID'))
    .replaceAll(`by-disk/${DISK}`, 'by-disk/vda')
    // Where lines are broken depends on the length of the disk's name.
    .replace(/\n {4,}/g, ' ');

test('every command on a host without peers is answered as by the real tools', async () => {
  const cluster = await Cluster.create(1);
  const { disk } = cluster.host(0);
  fs.truncateSync(disk, 32 << 20);
  const wrong: unknown[] = [];
  let compared = 0;
  const answer = async (command: string): Promise<string> => {
    const words = command.split(' ').map((word) => (word === DISK ? disk : word));
    const { exitCode, stdout, stderr } = await cluster.ask(0, 'drbdsetup', ...words);
    const lines = (text: string): string => (text === '' || text.endsWith('\n') ? text : `${text}\n`);
    return `${exitCode}\n${lines(stdout)}${lines(stderr).replace(/^(?=.|\n)/gm, '! ')}`.replaceAll(
      disk,
      DISK,
    );
  };
  const compare = async (cases: readonly Case[]): Promise<void> => {
    for (const { command, wanted } of cases) {
      const got = plain(await answer(command));
      if (differences.has(command)) continue;
      compared++;
      if (got !== plain(wanted)) wrong.push({ command, wanted: plain(wanted), got });
    }
  };
  try {
    const [empty = '', one = ''] = recorded.split('#### one\n');
    await compare(casesOf(empty));
    await cluster.run(0, 'drbdsetup', 'down', 'r0');
    await cluster.run(0, 'drbdmeta', '--force', '0', 'v09', disk, 'internal', 'create-md', '3');
    for (const command of [
      'new-resource r0 0',
      'new-minor r0 0 0',
      'new-peer r0 1 --_name=peer',
      'new-peer r0 2 --_name=other',
      `attach 0 ${disk} ${disk} internal`,
    ])
      await cluster.run(0, 'drbdsetup', ...command.split(' '));
    await compare(casesOf(one));
  } finally {
    await cluster.destroy();
  }
  process.stderr.write(`compared ${compared} commands with a real kernel and drbdsetup\n`);
  expect(wrong).toEqual([]);
  expect(compared).toBeGreaterThanOrEqual(150);
});

test('new-resource in the form of DRBD 8.4 is refused in one sentence that says what is missing', async () => {
  const cluster = await Cluster.create(1);
  try {
    const { exitCode, stdout, stderr } = await cluster.ask(0, 'drbdsetup', 'new-resource', 'r0');
    expect([exitCode, stdout]).toEqual([10, '']);
    expect(stderr).toMatch(/^r0: a node id is missing, [^\n]* drbdsetup new-resource r0 0\n$/);
    await cluster.run(0, 'drbdsetup', 'new-resource', 'r0', '0');
  } finally {
    await cluster.destroy();
  }
});

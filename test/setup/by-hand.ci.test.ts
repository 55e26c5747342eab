/** The set-up of docs/by-hand.md, with that page's resource file, on real daemons. */
import fs from 'node:fs';
import path from 'node:path';
import { until } from '../until';
import { Machines, PORT } from './machines';

const PAGE = fs.readFileSync(path.join(__dirname, '../../docs/by-hand.md'), 'utf8');
const blockFrom = (start: string): string => PAGE.slice(PAGE.indexOf(start)).split('```')[0] ?? '';
const renamed = (text: string): string => text.replace(/\bn([123])\b/g, (_, id) => 'abc'.charAt(id - 1));

let machines: Machines;
beforeEach(async () => void (machines = await Machines.make()));
afterEach(() => machines.destroy());

function install(host: string, edit = (text: string) => text): void {
  const text = renamed(blockFrom('resource r0 {'))
    .replace('/dev/vg0/r0', machines.disk(host))
    .replace(/10\.0\.0\.(\d):7790/g, (_, id) => `${machines.address('abc'.charAt(id - 1))}:${PORT}`);
  fs.mkdirSync(machines.file(host), { recursive: true });
  fs.writeFileSync(machines.file(host, 'drbd.conf'), edit(text), { mode: 0o600 });
}
async function bringUp(host: string, createMd = 'create-md --max-peers 7'): Promise<void> {
  await machines.must(
    host,
    'sh',
    '-ec',
    `truncate -s 16M ${host}.img; drbdadm ${createMd} r0; drbdadm up r0`,
  );
}
const drbdadm = (host: string, line: string): Promise<string> =>
  machines.must(host, 'drbdadm', ...line.split(' '));

test('three new disks get their first copy, and three Outdated ones can be forced', async () => {
  for (const host of 'abc') {
    install(host);
    await bringUp(host);
  }
  const words = (text: string): string => text.trim().split(/\s+/).join(' ');
  const shown = words(renamed(blockFrom('r0 role:Secondary')));
  let status = '';
  await until(
    () => `the status is that of the page:\n${status}`,
    async () => words((status = await drbdadm('a', 'status r0'))) === shown,
  );
  await drbdadm('a', 'primary --force r0');
  await drbdadm('a', 'wait-sync r0');
  for (const host of 'abc') await machines.untilUpToDate(host, 3);

  await drbdadm('a', 'secondary r0');
  for (const host of 'abc') await drbdadm(host, 'outdate r0');
  await drbdadm('b', 'primary --force r0');
  await drbdadm('b', 'secondary r0');
  for (const host of 'abc') await machines.untilUpToDate(host, 3);
});

test('a node that connection-mesh leaves out is told so, and is not advised to start alone', async () => {
  install('c', (text) => text.replace('hosts a b c', 'hosts a b'));
  await bringUp('c', 'create-md');
  const { output } = await machines.on('c', 'drbdadm', 'why', 'r0');
  expect(output).toMatch(/no connection is configured[^]*add c to connection-mesh/);
  expect(output).not.toMatch(/--force|--clear-bitmap|Enough hosts/);
  install('c');
  expect((await machines.on('c', 'drbdadm', 'adjust', 'r0')).output).toContain('create-md --max-peers=7 r0');
});

test('primary --force without a disk does not advise itself', async () => {
  install('a');
  await bringUp('a');
  await drbdadm('a', 'detach r0');
  expect((await machines.on('a', 'drbdadm', 'primary', '--force', 'r0')).output).toContain(
    '--force needs a disk',
  );
});

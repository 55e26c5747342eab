/** Loading koffi takes milliseconds, so only commands that make a system call of their own do it. */
import fs from 'node:fs';
import path from 'node:path';
import { Cluster } from './cluster';

let cluster: Cluster;
let probe: string;
beforeAll(async () => {
  cluster = await Cluster.ready(2);
  probe = path.join(cluster.lab.directory, 'probe.cjs');
  const look = `require('fs').readFileSync('/proc/self/maps', 'latin1').includes('koffi.node')`;
  fs.writeFileSync(
    probe,
    `process.on('exit', () => require('fs').writeSync(2, ${look} ? 'loaded' : 'not loaded'));`,
  );
});
afterAll(() => cluster.destroy());

async function koffiIn(command: string): Promise<string | undefined> {
  const { stderr } = await cluster.ask(0, 'env', `NODE_OPTIONS=--require ${probe}`, ...command.split(' '));
  return /(not )?loaded$/.exec(stderr)?.[0];
}

test.each([
  'drbdadm dump',
  'drbdadm status',
  'drbdadm adjust r0',
  'drbdadm primary r0',
  'drbdsetup show',
  'drbdadm down r0',
])('%s does not', async (command) => expect(await koffiIn(command)).toBe('not loaded'));

test('create-md, which locks its disk, does', async () => {
  expect(await koffiIn('drbdadm create-md --force r0')).toBe('loaded');
});

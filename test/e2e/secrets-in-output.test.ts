/** Every command on a configuration with a secret: it shows only where docs/security.md says so. */
import fs from 'node:fs';
import path from 'node:path';
import { commands } from '../../src/drbdadm/command-line/command-table';
import { extraCommands } from '../../src/drbdadm/command-line/own-command-table';
import { runDrbdadm } from '../../src/drbdadm/run';
import { secretsRemoved } from '../../src/language/masked-secrets';
import { askDaemon } from '../../src/lab/in-this-process';
import { labConfiguration } from '../../src/lab/lab-configuration';
import { programDirectory } from '../../src/lab/lab-host';
import { drbdsetupCommandNames } from '../../src/options/catalogue';
import { Cluster } from './cluster';

const SECRET = 'not-for-everybody-0123';
let cluster: Cluster;
beforeAll(async () => {
  const common = `common { net { cram-hmac-alg sha256; shared-secret "${SECRET}"; } startup { wfc-timeout 1; degr-wfc-timeout 1; outdated-wfc-timeout 1; } }`;
  cluster = await Cluster.create(2, (hosts) =>
    labConfiguration(hosts).replace(/^resource /m, `${common}\nresource `),
  );
  await cluster.run(0, 'drbdadm', 'create-md', '--force', 'r0');
  await cluster.run(0, 'drbdadm', 'up', 'r0');
});
afterAll(() => cluster.destroy());

/** As on a terminal. */
async function shows(...words: readonly string[]): Promise<boolean> {
  let text = '';
  const say = (more: string): void => void (text += more);
  const env = cluster.env(0);
  await runDrbdadm(words, {
    stdout: say,
    stderr: say,
    env,
    programName: 'drbdadm',
    terminal: false,
    ownDirectory: programDirectory(),
    columns: () => 80,
    stdin: () => '',
  });
  return text.includes(SECRET);
}

test('drbdadm: each command, and its plan', async () => {
  const showing: string[] = [];
  for (const { name } of [...commands, ...extraCommands]) {
    await shows('adjust', 'r0');
    const argument = /^(check|fmt|migrate)$/.test(name) ? cluster.lab.configFile : 'all';
    // Those that wait for a peer print nothing meanwhile.
    if (!name.startsWith('wait-') && name !== 'fmt' && (await shows(name, argument))) showing.push(name);
    if (!name.startsWith('dump') && (await shows('plan', name, 'r0'))) showing.push(`plan ${name}`);
  }
  process.stderr.write(
    `${commands.length + extraCommands.length} commands of drbdadm were searched for the secret\n`,
  );
  expect(showing.filter((name) => name !== 'migrate').sort()).toEqual(['dump', 'dump-xml']);
  expect(await shows('plan', 'up', 'r0', '--json')).toBe(true);
});

test('drbdsetup, the commands about what runs, and the log', async () => {
  await shows('adjust', 'r0');
  const showing: string[] = [];
  for (const name of drbdsetupCommandNames().filter((one) => !/^(wait-|down|del-)/.test(one))) {
    const { stdout, stderr } = await askDaemon(
      cluster.lab,
      cluster.host(0),
      name,
      'r0',
      ...(name === 'events2' ? ['--now', '--full'] : []),
    );
    if ((stdout + stderr).includes(SECRET)) showing.push(name);
  }
  expect(showing).toEqual(['show']);
  const live =
    'drbdadm why; drbdadm why --state; drbdadm why --cluster --json; drbdadm status --short; udrbd lab status --json';
  expect(await cluster.run(0, 'sh', '-c', `(${live}) 2>&1`)).not.toContain(SECRET);
  expect(cluster.logs(10_000)).not.toContain(SECRET);
});

test("a lab's artifacts, and its own files", async () => {
  const out = path.join(cluster.lab.directory, 'out');
  const modes = await cluster.run(
    0,
    'env',
    'UDRBD_LAB=',
    'udrbd',
    'lab',
    'run',
    '--config',
    cluster.lab.configFile,
    '--artifacts',
    out,
    '--',
    'sh',
    '-c',
    'stat -c %a "$UDRBD_LAB"/drbd.conf "$UDRBD_LAB"/*/drbd.conf',
  );
  expect(modes).toMatch(/^600\n600\n600$/m);
  const texts = fs.readdirSync(out).map((name) => fs.readFileSync(path.join(out, name), 'utf8'));
  expect(texts.join()).toContain('shared-secret "(removed)"');
  expect(texts.join()).not.toContain(SECRET);
});

test.each([
  ['shared-secret plain;', 'shared-secret "(removed)";'],
  ['shared-secret # why\n "a \\" b; c";', 'shared-secret # why\n "(removed)";'],
  ['"shared-secret": "a b",', '"shared-secret": "(removed)",'],
  ['--shared-secret=a\\ b --x', '--shared-secret="(removed)" --x'],
])('%s loses its value', (text, wanted) => expect(secretsRemoved(text)).toBe(wanted));

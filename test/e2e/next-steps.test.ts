/** What newcomers run into first: the message names the next step. */
import fs from 'node:fs';
import path from 'node:path';
import { Cluster } from './cluster';

let cluster: Cluster;
beforeAll(async () => {
  cluster = await Cluster.create(1, ([host]) => {
    const { name = '', address = '', port = 0, disk = '' } = host ?? {};
    const meta = path.join(path.dirname(disk), 'meta');
    const resource = (number: number, where: string): string =>
      `resource r${number} { device /dev/drbd${number}; ${where}
        on ${name} { node-id 0; address ${address}:${port + number}; }
        on other { node-id 1; address 127.0.0.9:${port + number}; } }\n`;
    return `global { usage-count no; }\n${resource(0, `disk "${disk}"; meta-disk internal;`)}${resource(1, `disk "${disk}1"; flexible-meta-disk "${meta}";`)}`;
  });
});
afterAll(() => cluster.destroy());

const drbdadm = (...words: readonly string[]): ReturnType<Cluster['ask']> =>
  cluster.ask(0, 'drbdadm', ...words);

test('without meta-data: create-md', async () => {
  for (const command of ['up', 'attach', 'apply-al'])
    expect((await drbdadm(command, 'r0')).stderr).toContain("with 'drbdadm create-md r0'");
  await drbdadm('down', 'r0');
});

test('with the meta-data of DRBD 8.4: the conversion, which is not done unasked', async () => {
  const { disk } = cluster.host(0);
  const place = ['--force', '0', 'v08', disk, 'internal'];
  await cluster.run(0, 'drbdmeta', ...place, 'create-md');
  const before = fs.readFileSync(disk);
  expect((await drbdadm('up', 'r0')).stderr).toMatch(/DRBD 8.4[^]*'drbdadm create-md r0' and answer yes/);
  expect((await drbdadm('why', 'r0')).stdout).toContain('disk has the meta-data of DRBD 8.4');
  expect((await drbdadm('create-md', 'r0')).stdout).toBe('Operation cancelled.\n');
  expect(fs.readFileSync(disk).equals(before)).toBe(true);
  await drbdadm('down', 'r0');
  await cluster.run(0, 'drbdmeta', ...place, 'wipe-md');
});

test('configured and not up: up', async () => {
  for (const command of ['wait-connect', 'wait-sync', 'primary', 'disconnect']) {
    const { exitCode, stderr } = await drbdadm(command, 'r0');
    expect([command, stderr]).toEqual([
      command,
      expect.stringContaining("not up: 'drbdadm up r0' starts it"),
    ]);
    expect([command, exitCode]).toEqual([command, 10]);
  }
});

test('another node-id than that of the meta-data: never create-md', async () => {
  await cluster.run(0, 'drbdadm', 'create-md', 'r0');
  await cluster.run(0, 'drbdadm', 'up', 'r0');
  const { configFile } = cluster.lab;
  const text = fs.readFileSync(configFile, 'utf8');
  fs.writeFileSync(configFile, text.replace('node-id 0', 'node-id 2'));
  try {
    const adjust = await drbdadm('adjust', 'r0');
    expect(adjust.exitCode).toBe(0);
    expect(adjust.stderr).toContain('runs here with node-id 0, and the configuration says 2');
    await cluster.run(0, 'drbdadm', 'down', 'r0');
    const up = await drbdadm('up', 'r0');
    expect(up.exitCode).toBe(1);
    expect(up.stderr).toContain("belong to node-id 0: write 'node-id 0;'");
    expect(up.stderr).not.toContain('create-md');
  } finally {
    await drbdadm('down', 'r0');
    fs.writeFileSync(configFile, text);
  }
});

test.each([
  ['too small', 1 << 20, true],
  ['large enough', 4 << 20, false],
])('a meta-disk that is %s for its disk', async (_what, size, warns) => {
  const { disk } = cluster.host(0);
  for (const [file, bytes] of [
    [`${disk}1`, 64 * 2 ** 30],
    [path.join(path.dirname(disk), 'meta'), size],
  ] as const) {
    fs.rmSync(file, { force: true });
    fs.writeFileSync(file, '');
    fs.truncateSync(file, bytes);
  }
  await cluster.run(0, 'drbdadm', 'create-md', 'r1');
  const up = await drbdadm('up', 'r1');
  expect(up.exitCode).toBe(0);
  expect(up.stderr.includes('The meta-disk is too small')).toBe(warns);
  await cluster.run(0, 'drbdadm', 'down', 'r1');
});

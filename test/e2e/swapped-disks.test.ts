/** A disk of another resource is refused, while a renamed or cloned resource takes the disk that it is given. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { Cluster } from './cluster';

let cluster: Cluster;
let folder: string;
const file = (name: string) => path.join(folder, name);

/** Each resource is [name, disk]. Their peer never comes. */
function configure(...resources: [string, string][]) {
  const { name: here } = cluster.host(0);
  const text = resources.map(
    ([name, disk], index) => `resource ${name} {
      device minor ${index + 1}; meta-disk internal;
      on ${here} { node-id 0; address 127.0.0.1:${7790 + index}; disk ${file(disk)}; }
      on other { node-id 1; address 127.0.0.2:${7790 + index}; disk /dev/${name}; }
    }`,
  );
  fs.writeFileSync(file('drbd.conf'), text.join('\n'));
}
const drbdadm = (...words: string[]) => cluster.ask(0, 'drbdadm', '-c', file('drbd.conf'), ...words);
/** `up` without `connect`. */
async function attach(name: string, minor: number) {
  const { stdout } = await drbdadm('-d', 'up', name);
  for (const line of stdout.split('\n').filter((one) => /^drbdsetup new-(resource|minor|peer)/.test(one)))
    await cluster.run(0, 'sh', '-c', line);
  const result = await drbdadm('attach', name);
  const state = await cluster.ask(0, 'drbdsetup', 'dstate', String(minor));
  return { exitCode: result.exitCode, stderr: result.stderr, disk: state.stdout.split(/\W/)[0] };
}
const ATTACHED = { exitCode: 0, disk: 'Inconsistent' };
const refusedAs = (owner: string) => ({
  exitCode: 10,
  disk: 'Diskless',
  stderr: expect.stringContaining(`is the disk of resource ${owner}, volume 0, not that of`),
});
const downAll = () => cluster.run(0, 'drbdsetup', 'down', 'all');
function swapFiles() {
  fs.renameSync(file('one'), file('aside'));
  fs.renameSync(file('two'), file('one'));
  fs.renameSync(file('aside'), file('two'));
}

beforeEach(async () => {
  [cluster, folder] = [await Cluster.create(1), fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-swap-'))];
  for (const disk of ['one', 'two']) fs.writeFileSync(file(disk), Buffer.alloc(2 ** 21));
  configure(['db', 'one'], ['web', 'two']);
  expect((await drbdadm('create-md', '--force', 'all')).exitCode).toBe(0);
  expect([await attach('db', 1), await attach('web', 2)]).toMatchObject([ATTACHED, ATTACHED]);
});
afterEach(async () => {
  await cluster.destroy();
  fs.rmSync(folder, { recursive: true });
});

test('swapped disks are refused after a restart, and attach once they are back', async () => {
  await downAll();
  await cluster.kill(0);
  swapFiles();
  expect([await attach('db', 1), await attach('web', 2)]).toMatchObject([refusedAs('web'), refusedAs('db')]);
  await downAll();
  swapFiles();
  expect([await attach('db', 1), await attach('web', 2)]).toMatchObject([ATTACHED, ATTACHED]);
});

test('a reinstalled node refuses swapped disks too, and leaves their labels alone', async () => {
  await downAll();
  await cluster.kill(0);
  await cluster.run(0, 'sh', '-c', 'rm -r "$UDRBD_RUN_DIR/lib/disks"');
  swapFiles();
  expect([await attach('db', 1), await attach('web', 2)]).toMatchObject([refusedAs('web'), refusedAs('db')]);
  await downAll();
  swapFiles();
  expect([await attach('db', 1), await attach('web', 2)]).toMatchObject([ATTACHED, ATTACHED]);
});

test('the command in the refusal gives a resource the disk of another one', async () => {
  await downAll();
  configure(['db', 'two']);
  const refusal = await attach('db', 1);
  expect(refusal).toMatchObject(refusedAs('web'));
  await cluster.run(0, 'sh', '-c', /`(rm .*?)`/.exec(refusal.stderr)?.[1] ?? 'false');
  expect((await drbdadm('attach', 'db')).exitCode).toBe(0);
});

test('a resource is renamed while it is down, and back', async () => {
  for (const name of ['shop', 'db']) {
    await downAll();
    configure([name, 'one']);
    expect(await attach(name, 1)).toMatchObject(ATTACHED);
  }
});

test('a resource that was renamed while up takes its own disk, and no other', async () => {
  await cluster.run(0, 'drbdsetup', 'rename-resource', 'db', 'shop');
  await downAll();
  configure(['shop', 'two']);
  expect(await attach('shop', 1)).toMatchObject(refusedAs('web'));
  await downAll();
  configure(['shop', 'one']);
  expect(await attach('shop', 1)).toMatchObject(ATTACHED);
});

test("LINSTOR's clone comes up as a new resource, and again under that name after it was deleted", async () => {
  for (const source of ['one', 'two']) {
    fs.copyFileSync(file(source), file('clone_00000'));
    configure(['db', 'one'], ['web', 'two'], ['clone', 'clone_00000']);
    expect(await attach('clone', 3)).toMatchObject(ATTACHED);
    await cluster.run(0, 'drbdsetup', 'down', 'clone');
  }
});

test('a new resource does not get a disk that drbd.conf also gives to another one', async () => {
  await downAll();
  configure(['db', 'one'], ['clone', 'one']);
  for (const command of ['up', 'adjust', 'create-md'])
    expect(await drbdadm(command, 'clone')).toMatchObject({
      exitCode: 10,
      stderr: expect.stringContaining('is also the disk of db'),
    });
  fs.copyFileSync(file('one'), file('copy'));
  configure(['db', 'one'], ['clone', 'copy']);
  expect([await attach('db', 1), await attach('clone', 2)]).toMatchObject([ATTACHED, ATTACHED]);
});

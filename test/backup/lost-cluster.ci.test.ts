/** Nightly backups into a folder and into S3 through restic, and what happens to them after all nodes are lost. */
import fs from 'node:fs';
import net from 'node:net';
import { withPrograms } from '../programs';
import { Running } from '../running';
import { type Machines } from '../setup/machines';
import { machinesWithSsh } from '../setup/over-ssh';
import { until } from '../until';

const S3_PORT = 7797;
const KEYS = { AWS_ACCESS_KEY_ID: 'test-user', AWS_SECRET_ACCESS_KEY: 'test-secret' };
let machines: Machines;
let server: Running | undefined;

beforeEach(async () => {
  machines = await machinesWithSsh();
  machines.settings = { UDRBD_SSH: './ssh', RESTIC_CACHE_DIR: machines.file('cache') };
  for (const day of ['monday', 'tuesday']) fs.writeFileSync(machines.file(day), Buffer.alloc(1 << 20, day));
});
afterEach(async () => {
  server?.child.kill('SIGKILL');
  await machines.destroy();
});

const sh = (host: string, script: string): Promise<string> => machines.must(host, 'sh', '-ec', script);
const fails = async (host: string, script: string, text: RegExp, status = 1): Promise<void> =>
  expect(await machines.on(host, 'sh', '-ec', script)).toMatchObject({
    status,
    output: expect.stringMatching(text),
  });
const restore = (from: string): Promise<string> =>
  sh('a', `drbdadm primary r0; udrbd restore --yes r0 ${from}; drbdadm secondary r0`);
const contents = (): string[] =>
  [...'ab'].map((host) => fs.readFileSync(machines.disk(host)).toString('latin1', 0, 6));

async function loseAllNodes(): Promise<void> {
  for (const host of 'ab')
    await sh(host, `drbdadm down r0; rm -r ${host}.img ${host}/drbd.d/r0.* run-${host}/lib`);
}

withPrograms('qemu-img', 'qemu-nbd')(
  'a resource that is created anew, even from the same file, continues the chain only once it is restored from it',
  async () => {
    const [nightly, chain] = ['udrbd backup --nightly --keep 1 r0 backup', 'backup/r0/all-nodes'];
    const points = (): string[] => fs.globSync(`${chain}/*.json`, { cwd: machines.folder });
    await machines.init('ab', '--size=8M', '--timeouts=long', `--backup=${machines.file('backup')}`);
    await sh('a', 'udrbd apply --yes r0.res');
    await restore('monday');
    // A copy elsewhere is private, and is no nightly backup.
    await sh('a', 'umask 022; udrbd backup r0 - > copy');
    expect(fs.statSync(machines.file('copy')).mode & 0o777).toBe(0o600);
    expect(await sh('a', 'udrbd status --json')).toContain('backup-pending');
    await sh('a', nightly);
    const before = points();

    for (const host of 'ab') await sh(host, `drbdadm down r0; rm ${host}.img`);
    await fails('a', 'udrbd apply --yes r0', /has been set up before, and no node has its data now/);
    await sh('a', 'udrbd remove --yes r0; udrbd apply --yes r0.res');
    for (const host of 'ab') await fails(host, nightly, /backups of another resource that was called r0/);
    expect(points()).toEqual(before);
    await restore(chain);
    await sh('b', `udrbd backup --incremental r0 ${chain}`);

    await loseAllNodes();
    await sh('b', `udrbd recover --yes r0 ${chain}`);
    expect(contents()).toEqual(['monday', 'monday']);
    await sh('b', nightly);

    await loseAllNodes();
    await sh('a', `udrbd apply --yes r0.res; ${nightly} --new-chain`);
    await restore('backup/r0/all-nodes.before-*');
    expect(contents()).toEqual(['monday', 'monday']);
  },
  600_000,
);

async function startS3(): Promise<string> {
  const host = machines.address('d');
  const settings = {
    MINIO_ROOT_USER: KEYS.AWS_ACCESS_KEY_ID,
    MINIO_ROOT_PASSWORD: KEYS.AWS_SECRET_ACCESS_KEY,
  };
  server = new Running(['minio', 'server', '--quiet', `--address=${host}:${S3_PORT}`, machines.file('s3')], {
    env: {
      PATH: process.env.PATH,
      HOME: machines.folder,
      MINIO_UPDATE: 'off',
      MINIO_BROWSER: 'off',
      ...settings,
    },
  });
  const answers = (): Promise<boolean> =>
    new Promise((resolve) => {
      const socket = net
        .connect(S3_PORT, host, () => resolve(!!socket.destroy()))
        .on('error', () => resolve(false));
    });
  await until('the S3 server listens', answers);
  return `s3:http://${host}:${S3_PORT}/bucket`;
}

withPrograms('restic', 'minio')(
  'nightly backups go to S3 encrypted, are thinned out, and bring a lost cluster back',
  async () => {
    const repository = await startS3();
    const nightly = `udrbd backup --nightly --keep 2 r0 restic:${repository}`;
    const restic = (words: string): Promise<string> =>
      sh('a', `set -a; . a/drbd.d/restic.env; restic -r ${repository} ${words}`);
    const snapshots = async (): Promise<string[]> =>
      JSON.parse(await restic('snapshots --json')).map(({ short_id }: { short_id: string }) => short_id);
    await machines.init('ab', '--size=8M', '--timeouts=long', `--backup=restic:${repository}`);
    await fails('a', 'udrbd apply --yes r0.res', /b: the nightly backup needs \S+restic.env/);
    const lines = Object.entries({ ...KEYS, RESTIC_PASSWORD: 'secret' }).map(
      ([name, value]) => `${name}=${value}\n`,
    );
    for (const host of 'ab') {
      fs.mkdirSync(machines.file(host, 'drbd.d'), { recursive: true });
      fs.writeFileSync(machines.file(host, 'drbd.d/restic.env'), lines.join(''), { mode: 0o600 });
    }
    await restic('init');
    await sh('a', 'udrbd apply --yes r0.res');
    await sh('a', nightly);
    await fails('b', nightly, /a takes the nightly backups/, 3);
    expect(await sh('a', 'udrbd status --json')).not.toMatch(/backup-(pending|overdue)/);
    for (const day of ['monday', 'tuesday']) await restore(day).then(() => sh('a', nightly));
    const kept = await snapshots();
    expect(kept).toHaveLength(2);
    await fails('a', 'grep -rl mondaymonday s3', /^$/);

    await loseAllNodes();
    await sh('a', 'udrbd apply --yes r0.res');
    await fails('a', nightly, /backups of another resource/);
    await loseAllNodes();
    await sh('a', `udrbd recover --yes r0 restic:${repository}`);
    expect(contents()).toEqual(['tuesda', 'tuesda']);
    await restore(`restic:${repository}#${kept[0]}`);
    expect(contents()).toEqual(['monday', 'monday']);
    await sh('a', nightly);
  },
  600_000,
);

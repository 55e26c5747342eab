/** What drbdadm does for a resource of DRBD 8.4 beyond reading it (test/slow/drbdadm-84.test.ts compares that). */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { drbdadm } from './run-drbdadm';

const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'drbdadm-84-'));
afterAll(() => fs.rmSync(folder, { recursive: true }));

function configured(statements: string, ids = ['', '']): string {
  const file = path.join(folder, 'drbd.conf');
  const hosts = `on alpha { ${ids[0]} address 10.0.0.1:7789; } on beta { ${ids[1]} address 10.0.0.2:7789; }`;
  const resource = `resource r0 { device minor 0; disk /dev/a; meta-disk internal; ${statements} ${hosts} }`;
  fs.writeFileSync(file, `global { usage-count no; disable-ip-verification; }\n${resource}`);
  return file;
}

test('outdate-peer runs as the fence-peer handler, and learns the name of the peer', async () => {
  const file = configured(`handlers { outdate-peer "echo $DRBD_PEER $DRBD_PEERS >${folder}/said; exit 4"; }`);
  expect(await drbdadm('alpha', ['-c', file, 'fence-peer', 'r0'])).toMatchObject({ exit: 4 });
  expect(fs.readFileSync(path.join(folder, 'said'), 'utf8')).toBe('beta beta\n');
});

test.each([
  ['options { quorum 2; }', 'has no quorum'],
  ['net { tls yes; }', 'has no TLS'],
  ['net { load-balance-paths yes; }', 'uses one path'],
])('check warns of %s unless there are node ids', async (statement, reason) => {
  const checked = async (ids?: string[]): Promise<string> =>
    (await drbdadm('alpha', ['-c', configured(statement, ids), 'check'])).stdout;
  expect(await checked()).toMatch(new RegExp(`DRBD 8.4 ${reason}.*\\[needs-drbd-9-peer\\]`));
  expect(await checked(['node-id 0;', 'node-id 1;'])).not.toContain('needs-drbd-9-peer');
});

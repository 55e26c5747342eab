/** Two proxies with the key that drbdadm derives from a shared-secret. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { proxyKeyOf } from '../../src/host-files/secret-key';
import { connect, Site } from './proxies';

let [a, b] = [] as unknown as [Site, Site];
beforeAll(async () => {
  [a, b] = (await Site.several(2)) as [Site, Site];
  await Promise.all([a.start(), b.start()]);
});
afterAll(() => Promise.all([a.stop(), b.stop()]));
const withSecret = (secret: string): string => `--secret-key=${proxyKeyOf(secret)}`;

test('both streams pass through TLS, and no report shows the key', async () => {
  const [own, far] = await connect(a, b, withSecret('one'));
  const data = randomBytes(3_000_000);
  own.data.socket.write(data);
  far.control.socket.write('an acknowledgement');
  expect((await far.data.read(data.length)).equals(data)).toBe(true);
  expect(String(await own.control.read(18))).toBe('an acknowledgement');
  expect(a.log).toContain('with TLS');
  expect(a.log + (await a.ctl('show proxy-settings r0'))).not.toContain(proxyKeyOf('one').slice(0, 16));
});

test('another secret is named as the cause', async () => {
  await b.add(a, withSecret('two'));
  await Promise.all([a, b].map((site) => site.logs(/the shared-secret is not the same/)));
});

test('a far proxy without a key is refused until the record is removed', async () => {
  await b.add(a);
  await a.logs(/udrbd allow-clear-text r0/);
  expect(await a.ctl('show')).toMatch(/^r0 +Connecting/m);
  fs.rmSync(path.join(a.directory, 'lib/votes/encrypted/r0.proxy'));
  await a.logs(/linked to the proxy .*encrypted but not authenticated/);
});

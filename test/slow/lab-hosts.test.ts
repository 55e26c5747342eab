/** What labs can be made of: names, clients, resources, volumes, options, hosts that come and go, one's own drbd.conf. */
import fs from 'node:fs';
import path from 'node:path';
import { whatIsMissing } from '../../src/daemon/block-device/block-device-settings';
import { LabUser } from '../e2e/lab-user';

const user = new LabUser();
afterAll(() => user.leave('shop', 'own', 'stack', ''));

test('a lab with a name has clients, resources, volumes and options; hosts come and go', async () => {
  const wishes =
    '--hosts 2 --clients 1 --resources 2 --volumes 2 --size 4M --slow-sync 1M --option quorum=majority';
  expect(await user.must('up', 'shop', ...wishes.split(' '))).toMatch(
    /^Hosts: alpha beta gamma\. .*\nTry: udrbd lab exec --lab shop alpha -- drbdadm status\n$/,
  );
  const shop = ['--lab', 'shop'];
  const shown = await user.must('exec', ...shop, 'alpha', '--', 'drbdsetup', 'show', 'r1');
  expect(shown).toMatch(/quorum\s+majority;/);
  expect(await user.must('exec', ...shop, 'gamma', '--', 'drbdadm', 'dstate', 'all')).toMatch(
    /(Diskless\/UpToDate\/UpToDate\n){4}/,
  );
  expect(await user.attempt('status', 'shop', '--check')).toEqual({ code: 0, text: '' });
  await user.must('add', ...shop, 'delta');
  await user.must('wait', ...shop, '--for', 'disk=UpToDate', '--for', 'connection=Connected');
  const log = await user.must('exec', ...shop, 'delta', '--', 'sh', '-c', 'cat "$UDRBD_RUN_DIR/drbdd.log"');
  const speeds = [...log.matchAll(/Resync done \(.* (\d+) K\/sec\)/g)].map(([, speed]) => Number(speed));
  expect(speeds).toHaveLength(4);
  expect(Math.max(...speeds)).toBeLessThan(2000);
  await user.must('remove', ...shop, 'beta');
  expect(await user.attempt('status', 'shop', '--check')).toEqual({ code: 0, text: '' });
  // Beta has no vote any more: alpha and the client are more than delta.
  await user.must('kill', ...shop, 'delta');
  const alone = ['--for', 'alpha.delta.connection=Connecting', '--for', 'alpha.quorum=true'];
  await user.must('wait', ...shop, ...alone);
  await user.must('start', ...shop, 'delta');
  await user.must('wait', ...shop, '--for', 'disk=UpToDate', '--for', 'connection=Connected');
  expect(await user.must('exec', ...shop, 'delta', '--', 'drbdadm', 'cstate', 'r0')).toMatch(
    /(Connected\n){2}$/,
  );
  expect(await user.must('list')).toMatch(
    /^shop {2}alpha gamma delta {2}3 of 3 up, 1 without disks {2}\/\S+\n$/,
  );
  expect((await user.attempt('up', 'shop')).text).toMatch(/'udrbd lab down shop' ends it/);
});

test("one's own drbd.conf: only disks, addresses and what would end this machine are replaced", async () => {
  const folder = path.join(user.folder, 'etc');
  fs.mkdirSync(folder);
  fs.writeFileSync(
    path.join(folder, 'drbd.conf'),
    `include "*.res";\ncommon { handlers { pri-lost "reboot -f"; } net { max-buffers 4000; } }\n`,
  );
  fs.writeFileSync(
    path.join(folder, 'data.res'),
    `resource data {
  device /dev/drbd7; # kept
  disk /dev/vg/data;
  meta-disk internal;
  on east { address 10.0.0.1:7789; node-id 4; }
  on west { address ipv6 [fd00::2]:7789; node-id 2; disk /dev/sdz; }
}
`,
  );
  const text = await user.must('up', 'own', '--size', '4M', '--config', path.join(folder, 'drbd.conf'));
  expect(text).toMatch(/^"?reboot -f"? -> /m);
  expect(text).toMatch(
    /^\/dev\/vg\/data -> .*\n10\.0\.0\.1:7789 -> 127\.\S+\nipv6 \[fd00::2\]:7789 -> 127\.\S+\n\/dev\/sdz -> /m,
  );
  const own = ['--lab', 'own'];
  const file = await user.must(
    'exec',
    ...own,
    'west',
    '--',
    'sh',
    '-c',
    'cat "$UDRBD_CONFIG"; echo "$UDRBD_DEVICE"',
  );
  expect(file).toMatch(/device \/dev\/drbd7; # kept\n {2}disk "\/.*\/west\/disk-data-0";/);
  expect(file).toMatch(/drbd7\.sock\n$/);
  expect(await user.must('exec', ...own, 'east', '--', 'drbdsetup', 'show', 'data')).toMatch(
    /max-buffers\s+4000;/,
  );
  expect(await user.attempt('status', 'own', '--check')).toEqual({ code: 0, text: '' });
});

test('a drbd.conf may give each host other resources, and have a stacked one that its user brings up', async () => {
  const file = path.join(user.folder, 'stacked.conf');
  const host = (name: string, number: number, port: number): string =>
    `on ${name} { address 10.0.0.${number}:${port}; node-id ${number}; }`;
  fs.writeFileSync(
    file,
    `resource data { device minor 0; disk /dev/vg/data; meta-disk internal; ${host('alice', 1, 7700)} ${host('bob', 2, 7700)} }
resource logs { device minor 1; disk /dev/vg/logs; meta-disk internal; ${host('bob', 2, 7701)} ${host('carol', 3, 7701)} }
resource far {
  device minor 10;
  meta-disk internal;
  stacked-on-top-of data { address 10.0.0.9:7710; node-id 0; }
  on carol { disk /dev/vg/far; address 10.0.0.3:7710; node-id 1; }
}
`,
  );
  await user.must('up', 'stack', '--size', '8M', '--config', file);
  const stack = ['--lab', 'stack'];
  const on = (name: string, ...words: readonly string[]): Promise<string> =>
    user.must('exec', ...stack, name, '--', 'drbdadm', ...words);
  expect(await on('bob', 'dstate', 'all')).toBe('UpToDate/UpToDate\nUpToDate/UpToDate\n');
  await on('alice', 'primary', 'data');
  for (const command of ['create-md', 'up', 'primary --force'])
    await on('alice', '--stacked', ...command.split(' '), 'far');
  await user.must('wait', ...stack, '--for', 'disk=UpToDate', '--for', 'connection=Connected');
  expect(await on('carol', 'dstate', 'far')).toBe('UpToDate/UpToDate\n');
});

const missing = whatIsMissing();
if (missing !== undefined) process.stderr.write(`SKIPPED: block devices of a lab: ${missing}\n`);
(missing === undefined ? test : test.skip)('each host has block devices of its own', async () => {
  await user.must('up', '--size', '4M', '--block-devices');
  const write = 'printf hello | dd of="$UDRBD_DEVICE" bs=4096 conv=sync oflag=direct status=none';
  await user.must('exec', 'alpha', '--', 'sh', '-c', write);
  await user.until('alpha.role=Secondary');
  const read = 'case $UDRBD_DEVICE in */beta/dev/drbd0) head -c 5 "$UDRBD_DEVICE" ;; esac';
  expect(await user.must('exec', 'beta', '--', 'sh', '-c', read)).toMatch(/hello$/);
});

/** Daemons behind proxies, in the setups that users have. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { disksOf } from '../../src/lab/lab-host';
import { ask as runOn } from '../../src/lab/run-on-host';
import { ask } from '../../src/proxy/control/client';
import { QuickLab, well } from '../e2e/quick-lab';
import { playScenes, scene } from '../e2e/scenes';
import { hasOpenssl, makeCertificates } from '../security/certificates';
import { until } from '../until';

const MiB = 2 ** 20;
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-proxied-'));
afterAll(() => fs.rmSync(folder, { recursive: true }));

async function ctl(lab: QuickLab, host: string, command: string): Promise<string> {
  const reply = await ask(lab.host(host).runDirectory, command);
  if (reply === undefined || 'error' in reply) throw new Error(`${command}: ${JSON.stringify(reply)}`);
  return reply.output;
}
/** Returns when the device has taken all of it. */
async function burst(lab: QuickLab, host: string, size: number): Promise<Buffer> {
  const data = randomBytes(size);
  await lab.drbdadm(host, 'primary', 'r0');
  const client = await lab.open(host);
  for (let at = 0; at < size; at += MiB) await client.write(at, data.subarray(at, at + MiB));
  await client.close();
  return data;
}
const holds = (lab: QuickLab, host: string, data: Buffer): boolean =>
  fs
    .readFileSync(disksOf(lab.host(host))[0] ?? '')
    .subarray(0, data.length)
    .equals(data);

function mapsBuffer(lab: QuickLab, host: string): boolean {
  return fs.readFileSync(`/proc/${lab.daemon(host)}/maps`, 'latin1').includes('memfd:udrbd');
}

/** As the manual has it: alice's proxy is on the loopback device, bob's on a machine of its own. */
function ownLab(name: string, net: string): QuickLab {
  const config = path.join(folder, `${name}.conf`);
  fs.writeFileSync(
    config,
    `resource r0 {
  device minor 0; disk /dev/vg/r0; meta-disk internal;
  net { ko-count 0; ping-timeout 100; socket-check-timeout 1; connect-int 1; ${net} }
  proxy { memlimit 64M; plugin { zstd; } }
  on alice { address 127.0.0.1:7915; proxy on alice { inside 127.0.0.1:7815; outside 10.0.0.1:7715; } }
  on bob { address 10.1.0.2:7915; proxy on gate { inside 10.1.0.3:7915; outside 10.0.0.2:7715; } }
}`,
  );
  return new QuickLab({ config, size: 64 * MiB });
}

const plain = ownLab('plain', 'protocol A;');
scene('a burst goes into the buffer with the default of max-buffers', plain, async () => {
  await ctl(plain, 'alice', 'set bwlimit r0-bob-alice 1k');
  const data = await burst(plain, 'alice', 48 * MiB);
  expect(holds(plain, 'bob', data)).toBe(false);
  expect(mapsBuffer(plain, 'alice')).toBe(true);
  await ctl(plain, 'alice', 'set bwlimit r0-bob-alice 0');
  await until('the peer has it', () => holds(plain, 'bob', data));
  await plain.drbdadm('alice', 'secondary', 'r0');
  expect(plain.log('alice')).not.toContain('Connected ->');
});

scene('why points to the proxy, and its first step helps', plain, async () => {
  await plain.drbdadm('alice', 'proxy-down', 'r0');
  await plain.until('alice.connection=Connecting');
  const { stdout } = await runOn(plain.host('alice'), plain.lab.configFile, ['drbdadm', 'why', 'r0']);
  const text = stdout.replaceAll(/\s+/g, ' ');
  expect(text).toMatch(
    /bob does not answer through the proxy on alice, which is at \S+:7815 .*drbdadm proxy-up r0 .*drbd-proxy-ctl show hconnections/,
  );
  await plain.drbdadm('alice', 'proxy-up', 'r0');
  await plain.until(...well);
});

const secret = ownLab('secret', 'protocol C; cram-hmac-alg sha256; shared-secret "the-first-secret";');
scene('with a shared-secret the proxies compress and encrypt, also with a new secret', secret, async () => {
  const hosts = ['alice', 'bob'];
  const compresses = async (): Promise<void> => {
    const sent = async (): Promise<number> =>
      Number(
        /^udrbd_proxy_sent_bytes_total\S* (\d+)/m.exec(await ctl(secret, 'alice', 'print statistics'))?.[1],
      );
    await secret.until(...well);
    const [before, data] = [await sent(), Buffer.alloc(MiB, randomBytes(100))];
    await secret.write('alice', 0, data);
    expect(holds(secret, 'bob', data)).toBe(true);
    expect((await sent()) - before).toBeLessThan(MiB / 10);
    expect(await ctl(secret, 'alice', 'show')).toMatch(/ yes$/m);
  };
  await secret.drbdadm('alice', 'primary', 'r0');
  await compresses();
  expect(holds(secret, 'bob', await burst(secret, 'alice', 4 * MiB))).toBe(true);
  expect(await secret.run('alice', 'drbdadm', 'why', 'r0')).toContain('Encrypted between the proxies');

  secret.editConfig('first', 'second');
  for (const host of hosts) await secret.run(host, 'drbdadm', 'adjust', 'r0');
  expect(await secret.run('alice', 'drbdadm', '-d', 'adjust', 'r0')).toBe('');
  await secret.drbdadm('alice', 'proxy-down', 'r0');
  await secret.until('alice.connection=Connecting');
  await secret.drbdadm('alice', 'proxy-up', 'r0');
  await compresses();
  await secret.drbdadm('alice', 'secondary', 'r0');
});

if (hasOpenssl) {
  const usage = ['serverAuth', 'clientAuth'] as const;
  makeCertificates(path.join(folder, 'tls'), [{ name: 'both', names: ['DNS:alice', 'DNS:bob'], usage }]);
  const files = { keyring: 'ca-cert', certificate: 'both-cert', privkey: 'both-key' };
  const options = Object.entries(files).map(([name, file]) => `tls-${name} "${folder}/tls/${file}.pem";`);
  const lab = ownLab('tls', `protocol C; tls yes; ${options.join(' ')}`);
  scene("DRBD's own TLS passes through, also after a restart of a host", lab, async () => {
    await lab.do('kill', 'bob');
    await lab.until('alice.connection!=Connected');
    await lab.do('start', 'bob');
    await lab.until(...well);
    expect(await lab.on('alice', 'status', '--verbose', 'r0')).toContain('tls:yes');
    expect(holds(lab, 'bob', await burst(lab, 'alice', 4 * MiB))).toBe(true);
    await lab.drbdadm('alice', 'secondary', 'r0');
  });
  const buffered = ownLab('tls-a', `protocol A; tls yes; ${options.join(' ')}`);
  scene("DRBD's own TLS goes on in the pages that the proxy lends", buffered, async () => {
    const data = await burst(buffered, 'alice', 24 * MiB);
    await until('the peer has it', () => holds(buffered, 'bob', data));
    expect(mapsBuffer(buffered, 'alice')).toBe(true);
    await buffered.drbdadm('alice', 'secondary', 'r0');
    expect(buffered.log('alice')).not.toContain('Connected ->');
  });
}

const ahead = ['protocol=A', 'on-congestion=pull-ahead', 'congestion-fill=2M', 'resync-rate=100M'];
const three = new QuickLab({ proxy: true, size: 32 * MiB, option: ahead });
scene('three hosts: the Primary pulls ahead of both peers, and both catch up', three, async () => {
  const limit = async (rate: string): Promise<void> => {
    for (const peer of ['beta', 'gamma']) await ctl(three, 'alpha', `set bwlimit r0-${peer}-alpha ${rate}`);
  };
  await limit('1k');
  const data = await burst(three, 'alpha', 16 * MiB);
  expect((await three.on('alpha', 'status', 'r0')).match(/replication:Ahead/g)).toHaveLength(2);
  await limit('0');
  await until('both have it', () => holds(three, 'beta', data) && holds(three, 'gamma', data));
  await three.until(...well);
  await three.drbdadm('alpha', 'secondary', 'r0');
  await until('nothing is out of sync', async () => {
    const all = await Promise.all(
      ['alpha', 'beta', 'gamma'].map((host) => three.on(host, 'status', '--statistics', 'r0')),
    );
    return !/out-of-sync:[1-9]/.test(all.join(''));
  });
});

playScenes();

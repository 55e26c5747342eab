/** Pull-ahead between two daemons, over two balanced and encrypted paths, and what `drbdadm why` says of it. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { type LabHost } from '../../src/lab/lab-host';
import { hasOpenssl, makeCertificates } from '../security/certificates';
import { until } from '../until';
import { Cluster } from './cluster';

const withOpenssl = hasOpenssl ? test : test.skip;

const MiB = 1024 * 1024;
let folder: string;
let cluster: Cluster;

function configuration(hosts: readonly LabHost[]): string {
  const on = hosts.map(({ name, disk }, id) => `on ${name} { node-id ${id}; disk "${disk}"; }`);
  const pathOver = (offset: number): string =>
    `path { ${hosts.map(({ name, address, port }) => `host ${name} address ${address}:${port + offset};`).join(' ')} }`;
  return `global { usage-count no; }
resource r0 {
  device minor 0;
  meta-disk internal;
  disk { resync-rate 100M; }
  net {
    protocol A; on-congestion pull-ahead; congestion-fill 4k; load-balance-paths yes; connect-int 1;
    tls yes; tls-keyring "${folder}/tls/ca-cert.pem"; tls-certificate "${folder}/tls/both-cert.pem"; tls-privkey "${folder}/tls/both-key.pem";
  }
  ${on.join('\n  ')}
  connection { ${pathOver(0)} ${pathOver(1)} }
}
`;
}

beforeAll(async () => {
  if (!hasOpenssl) return;
  folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-ahead-'));
  makeCertificates(path.join(folder, 'tls'), [
    { name: 'both', names: ['DNS:alpha', 'DNS:beta'], usage: ['serverAuth', 'clientAuth'] },
  ]);
  cluster = await Cluster.ready(2, configuration);
});
afterAll(async () => {
  if (!hasOpenssl) return;
  await cluster.destroy();
  fs.rmSync(folder, { recursive: true, force: true });
});

async function write(data: Buffer): Promise<void> {
  const client = await cluster.open(0);
  for (let at = 0; at < data.length; at += MiB) await client.write(at, data.subarray(at, at + MiB));
  await client.close();
}
const why = async (index: number): Promise<string> =>
  (await cluster.ask(index, 'drbdadm', 'why', 'r0')).stdout.replaceAll(/\s+/g, ' ');

withOpenssl('the Primary goes Ahead, both say so, and the peer catches up', async () => {
  await until('two paths', async () => {
    const events = await cluster.run(0, 'drbdsetup', 'events2', '--now', 'r0');
    return events.match(/established:yes/g)?.length === 2;
  });
  expect(await cluster.run(0, 'drbdadm', '-d', 'adjust', 'r0')).toBe('');
  await cluster.run(0, 'drbdadm', 'primary', 'r0');
  await cluster.run(0, 'drbdadm', 'pause-sync', 'r0');
  const data = randomBytes(4 * MiB);
  await write(data);
  await until('Behind', async () => (await why(1)).includes('behind alpha'));
  expect(await why(0)).toMatch(/ahead of beta.* are out of sync\..*beta has consistent, older data/);
  await cluster.run(0, 'drbdadm', 'resume-sync', 'r0');
  await cluster.untilDisks(1, 'UpToDate/UpToDate');
  await cluster.untilDisks(0, 'UpToDate/UpToDate');
  expect(fs.readFileSync(cluster.host(1).disk).subarray(0, data.length).equals(data)).toBe(true);
});

withOpenssl('on-congestion disconnect is named as the cause', async () => {
  await cluster.run(0, 'drbdsetup', 'net-options', 'r0', '1', '--on-congestion=disconnect');
  await write(randomBytes(MiB));
  await until('StandAlone', async () => (await why(0)).includes('disconnected from beta by congestion'));
});

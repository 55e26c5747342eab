import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { loadConfig } from '../../src/config/load';
import { canonicalHost } from '../../src/contract/host-address';
import { shownText } from '../../src/language/diagnostic';
import { reviewHost } from '../../src/drbdadm/check/review-host';
import { type Machine, thisMachine } from '../../src/drbdadm/check/this-machine';

const quiet: Machine = {
  realPath: (file) => file,
  outgoingPorts: () => ({ from: 32768, to: 60999, reserved: [40000] }),
  holderOf: () => undefined,
};
let directory = '';
beforeAll(() => {
  directory = fs.mkdtempSync(path.join(os.tmpdir(), 'drbdadm-review-'));
});
afterAll(() => fs.rmSync(directory, { recursive: true }));

function review(text: string, machine: Partial<Machine> = {}): readonly string[] {
  const configFile = path.join(directory, 'drbd.conf');
  fs.writeFileSync(configFile, text);
  const { config } = loadConfig({ configFile, nodeName: 'alpha', inherit: true });
  expect(config.valid).toBe(true);
  return reviewHost(config, { ...quiet, ...machine }).map((found) =>
    `${found.severity} ${shownText(found)}`.replaceAll(directory, '@'),
  );
}

const resource = (number: number, disks: readonly string[], port = 7788, top = ''): string =>
  `resource r${number} { device minor ${number}; ${top}
  on alpha { node-id 0; address 10.0.0.1:${port + number}; ${disks[0] ?? ''} }
  on beta { node-id 1; address 10.0.0.2:${port + number}; ${disks[1] ?? ''} } }\n`;
const shared = (line: number, disk: string, host: string, first: number): string =>
  `error @/drbd.conf:${line}: resource r1 has disk ${disk} on ${host},\n\twhich resource r0 has already in @/drbd.conf:${first}.`;

describe('one disk in two resources', () => {
  test('written in the host sections', () => {
    const text = resource(0, ['disk /a;', 'disk /b;']) + resource(1, ['disk /a;', 'disk /c;']);
    expect(review(text)).toEqual([shared(5, '/a', 'alpha', 2)]);
  });

  test('written once for the whole resource, and once in a host section', () => {
    const text = resource(0, [], 7788, 'disk /a;') + resource(1, ['disk /x;', 'disk /a;']);
    expect(review(text)).toEqual([shared(6, '/a', 'beta', 1)]);
  });

  test('by another name of the same file, on this host', () => {
    fs.writeFileSync(path.join(directory, 'disk'), '');
    fs.symlinkSync('disk', path.join(directory, 'link'));
    const [disk, link] = ['disk', 'link'].map((name) => path.join(directory, name));
    const text = resource(0, [`disk ${disk};`, 'disk /b;']) + resource(1, [`disk ${link};`, 'disk /c;']);
    expect(review(text, thisMachine)).toContainEqual(shared(5, '@/link', 'alpha', 2));
  });

  test('as data here, for meta-data there', () => {
    const top = 'disk /b; meta-disk /a;';
    const found = review(resource(0, ['disk /a;', 'disk /x;']) + resource(1, [], 7788, top));
    expect(found).toEqual([shared(4, '/a', 'alpha', 2).replace('has disk', 'has meta-disk')]);
    const indexed = resource(0, [], 7788, 'disk /a; meta-disk /m[0];');
    expect(review(indexed + resource(1, [], 7788, 'disk /b; meta-disk /m[1];'))).toEqual([]);
  });

  test('one disk on each host is fine', () => {
    expect(review(resource(0, ['disk /a;', 'disk /a;']) + resource(1, ['disk /b;', 'disk none;']))).toEqual(
      [],
    );
  });
});

describe('ports', () => {
  const disks = ['disk /a;', 'disk /b;'];

  test.each([
    [32767, 0],
    [32768, 1],
    [40000, 0],
  ])('%i in the range of outgoing connections', (port, count) => {
    const found = review(resource(0, disks, port));
    expect(found).toHaveLength(count);
    for (const text of found) expect(text).toContain(`port ${port} is in the range for outgoing connections`);
  });

  test.each([
    ['a connection', 'host alpha address 10.1.0.1:40001; host beta address 10.1.0.2:7001;'],
    ['a connection, alone', 'host alpha port 40001; host beta port 7001;'],
    [
      'a path',
      'path { host alpha; host beta; } path { host alpha address 10.1.0.1:40001; host beta address 10.1.0.2:7001; }',
    ],
  ])('written in %s', (_what, ends) => {
    const text = resource(0, disks).replace(/ \}\n$/, `\n  connection { ${ends} } }\n`);
    const [found = '', ...others] = review(text);
    expect(found).toContain('@/drbd.conf:4: Warning: port 40001 is in the range for outgoing connections');
    expect(others).toEqual([]);
  });

  const hasIpv6 = Object.values(os.networkInterfaces()).some((all) =>
    all?.some(({ address }) => address === '::1'),
  );
  if (!hasIpv6) process.stderr.write('SKIPPED: no test of ports of IPv6 addresses, for there are none\n');

  const listening: readonly (readonly [where: string, held: readonly string[], free: readonly string[]])[] = [
    ['127.0.0.1', ['127.0.0.1'], ['127.0.0.2', '::1']],
    ['0.0.0.0', ['127.0.0.1', '127.0.0.2'], ['::1']],
    ['::1', ['::1', '0::0:1'], ['127.0.0.1', '::2']],
  ];
  test.each(listening.filter(([where]) => hasIpv6 || !where.includes(':')))(
    'held on %s by another program',
    async (where, held, free) => {
      const server = net.createServer();
      await new Promise<void>((resolve) => server.listen(0, where, resolve));
      const address = server.address();
      const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
      try {
        for (const host of held)
          expect(thisMachine.holderOf(canonicalHost(host), port)).toContain(`(process ${process.pid})`);
        for (const host of free) expect(thisMachine.holderOf(host, port)).toBeUndefined();
      } finally {
        server.close();
      }
    },
  );

  test('are named with their holder', () => {
    expect(review(resource(0, disks), { holderOf: () => 'nginx (process 7)' })).toEqual([
      'warning @/drbd.conf:2: Warning: port 7788 of 10.0.0.1 is held by nginx (process 7)',
    ]);
  });
});

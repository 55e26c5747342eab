import { spawnSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { applyCommand } from '../../src/setup/apply/apply-command';
import { type InitArguments } from '../../src/setup/init/arguments';
import { initCommand } from '../../src/setup/init/init-command';
import { changedManagerFiles } from '../../src/setup/init/manager-files';
import { changedCluster, newCluster } from '../../src/setup/init/plan-cluster';
import { resourceFile } from '../../src/setup/init/resource-file';
import { joinCommand } from '../../src/setup/join/join-command';
import { isEdited } from '../../src/setup/join-notes';
import { readCluster } from '../../src/setup/read-cluster';
import { mountUnit, resourceTarget } from '../../src/health/systemd-names';
import { removeCommand } from '../../src/setup/remove/remove-command';
import { unitsCommand } from '../../src/udrbd/units-command';
import { hasTerminal, Terminal } from '../e2e/terminal';
import { Machines } from './machines';
import { areInstalled } from '../programs';

let machines: Machines;
beforeEach(async () => {
  machines = await Machines.make();
});
afterEach(() => machines.destroy());

const nodes = (count: number, from = 1): string[] =>
  Array.from({ length: count }, (_, index) => `n${from + index}=192.0.2.${from + index}`);
const nothing = { node: [], tiebreaker: [], disk: [], service: [], remove: [] };
const plan = (given: Partial<InitArguments>): ReturnType<typeof newCluster> =>
  newCluster(
    { ...nothing, name: 'r0', node: nodes(3), disk: ['/dev/sdb'], ...given },
    { minor: 3, port: 7789 },
    '/etc/drbd.d',
  );
const read = (name: string): string => fs.readFileSync(machines.file(name), 'utf8');
function written(text: string | Buffer): string {
  fs.writeFileSync(machines.file('r0.res'), text, { mode: 0o600 });
  return machines.file('r0.res');
}

const layouts: Record<string, Partial<InitArguments>> = {
  'two disks': { node: nodes(2) },
  'two disks and a tiebreaker': { node: nodes(2), tiebreaker: nodes(1, 3) },
  'three disks': {},
  'four disks and a tiebreaker': { node: nodes(4), tiebreaker: nodes(1, 5) },
  'three disks with Pacemaker': { manager: 'pacemaker', mount: '/srv', service: ['a', 'b@1'] },
  'a tiebreaker with drbd-reactor': {
    node: nodes(2),
    tiebreaker: nodes(1, 3),
    manager: 'reactor',
    mount: '/srv',
  },
  'IPv6, keywords as names, an odd path': {
    name: 'net',
    node: ['n1=2001:db8::1', 'disk=[2001:db8::2]', 'on.example.org=2001:db8::3'],
    disk: ["/var/lib/dépôt #1; it's.img"],
    size: '1500M',
  },
};

describe.each(Object.entries(layouts))('%s', (_, given) => {
  const cluster = plan(given);

  test('check has no warning, and join reads back what init decided', async () => {
    const file = written(resourceFile(cluster));
    const said = await machines.must('n1', 'drbdadm', '-c', file, 'check');
    // Two disks leave a choice, which both the file and check name.
    const hasChoice = given.node?.length === 2 && given.tiebreaker !== undefined;
    expect(said).toMatch(
      hasChoice ? /Note: .*-redundancy 2;[^]*\n0 errors, 0 warnings\n$/ : /^0 errors, 0 warnings\n$/,
    );
    expect(resourceFile(cluster).includes('# quorum-minimum-redundancy 2;')).toBe(hasChoice);
    expect(readCluster(file).cluster).toEqual(cluster);
  });

  const real = '/usr/sbin/drbdadm';
  const hasReal = areInstalled(real) && fs.readFileSync(real).includes('\x7fELF');
  (hasReal ? test : test.skip)("LINBIT's drbdadm reads it", async () => {
    const calls = await machines.must('n1', real, '-c', written(resourceFile(cluster)), '-d', 'up', 'all');
    expect(calls.match(/ new-peer /g)).toHaveLength(cluster.nodes.length - 1);
    expect(calls.includes('--quorum=majority')).toBe(cluster.nodes.length > 2);
    expect(calls.includes('--quorum-minimum-redundancy=majority')).toBe((given.node?.length ?? 3) > 2);
  });
});

test.each<[Partial<InitArguments>, RegExp]>([
  [{ name: undefined }, /needs a name/],
  [{ name: 'a/b' }, /cannot name a resource/],
  [{ name: 'all' }, /reserved/],
  [{ node: nodes(1) }, /at least two nodes/],
  [{ node: nodes(9) }, /at most 8/],
  [{ node: ['n1', ...nodes(1, 2)] }, /not HOST=ADDRESS/],
  [{ node: ['n1=192.0.2.300'] }, /not an IP address/],
  [{ node: ['n1=0.0.0.0'] }, /cannot connect to 0.0.0.0/],
  [{ tiebreaker: ['N1=192.0.2.9'] }, /named twice/],
  [{ tiebreaker: ['n9=192.0.2.1'] }, /both have 192.0.2.1/],
  [{ tiebreaker: ['n9=2001:db8::1'] }, /both IPv6/],
  [{ tiebreaker: ['n9=127.0.1.1'] }, /loopback/],
  [{ disk: [] }, /n1 has no disk/],
  [{ disk: ['sdb'] }, /not a full path/],
  [{ disk: ['/a"; }'] }, /no quote/],
  [{ disk: ['/dev/drbd0'] }, /storage below/],
  [{ disk: ['/dev/sdb', '/dev/sdc'] }, /one disk/],
  [{ disk: ['n7=/dev/sdb'] }, /not given with --node/],
  [{ size: '10G' }, /size of a block device is detected/],
  [{ disk: ['/d'], size: '10' }, /not a size/],
  [{ disk: ['/srv/d'], mount: '/srv/' }, /hidden by the mount/],
  [{ mount: '/' }, /cannot mount/],
  [{ mount: '/srv', service: ['a'] }, /needs --manager/],
  [{ mount: '/srv', manager: 'reactor', service: ['a b'] }, /not the name of a systemd service/],
  [{ filesystem: 'xfs' }, /needs --mount/],
  [{ disk: ['/d'], size: '64M', mount: '/srv', filesystem: 'xfs' }, /304M or more/],
  [{ address: '10.0.0.100' }, /needs --manager/],
  [{ manager: 'reactor', address: '10.0.0.100/33' }, /not an IP address/],
  [{ manager: 'reactor', address: '192.0.2.1/24' }, /belongs to n1/],
  [{ notify: 'admin' }, /--notify takes/],
  [{ node: nodes(2), mount: '/srv', manager: 'pacemaker' }, /needs a third node/],
  [{ port: '70000' }, /--port takes/],
])('%j is refused', (given, message) => expect(() => plan(given)).toThrow(message));

test('a disk that the default activity log may not cover gets the largest one that fits', () => {
  const extents = (size?: string): string | undefined =>
    /al-extents (\d+);/.exec(resourceFile(plan({ node: nodes(2), disk: ['/srv/r0.img'], size })))?.[1];
  expect(['4G', '5G', undefined].map(extents)).toEqual([undefined, '6433', '6433']);
});

test('a change keeps the secret and the node ids, and never gives an id to another node', () => {
  const first = plan({ node: nodes(2) });
  const second = changedCluster({ ...nothing, node: nodes(1, 3) }, first);
  expect(resourceFile(second)).toContain('quorum-minimum-redundancy');
  const third = changedCluster({ ...nothing, remove: ['n3'] }, second);
  const fourth = changedCluster({ ...nothing, tiebreaker: nodes(1, 4) }, third);
  expect(fourth).toMatchObject({ secret: first.secret, revision: 4, removed: [{ id: 2, name: 'n3' }] });
  expect(fourth.nodes.map(({ id }) => id)).toEqual([0, 1, 3]);
  expect(() => changedCluster({ ...nothing, remove: ['n1'], node: nodes(1, 4) }, second)).toThrow(
    /second step/,
  );
  expect(() => changedCluster({ ...nothing, port: '1' }, second)).toThrow(/--port cannot be changed/);
});

test.each([
  [
    'pacemaker',
    '.crm',
    /^primitive ip-r0 .* ip=10.0.0.101 op [^]*^group services-r0 volume-r0 ip-r0 a-r0 b-r0 \\$/m,
  ],
  [
    'reactor',
    '.toml',
    /^start = \['ocf:heartbeat:IPaddr2 address ip=10.0.0.101', 'a.service', 'b.service'\]$/m,
  ],
] as const)('an address and a service are added to the edited file of %s', (manager, suffix, result) => {
  let cluster = plan({ manager, service: ['a'] });
  let text = `${changedManagerFiles(cluster, () => undefined)[suffix]}# mine\n`;
  for (const change of [{ address: '10.0.0.100/24', service: ['b'] }, { address: '10.0.0.101' }]) {
    const before = cluster;
    cluster = changedCluster({ ...nothing, ...change }, before);
    text =
      changedManagerFiles(cluster, (one) => (one === suffix ? text : undefined), undefined, before)[suffix] ??
      '';
  }
  expect(text).toMatch(result);
  expect(text).toContain('# mine');
  expect(text).not.toContain('10.0.0.100');
});

test('line ends, encodings and comments are no edit; an option or a note is', () => {
  const cluster = plan({ disk: ['/dépôt'], size: '1G', mount: '/srv' });
  const text = resourceFile(cluster);
  for (const same of [
    text.replaceAll('\n', '\r\n'),
    `\ufeff# mine\n${text}`,
    text.replaceAll(' ', '\u00a0'),
    text.replaceAll('# udrbd: ', '#\u202fudrbd:\u200b\u2009'),
    Buffer.from(`\ufeff${text}`, 'utf16le'),
  ]) {
    const found = readCluster(written(same));
    expect([found.cluster, isEdited(found.text)]).toEqual([cluster, false]);
  }
  expect(isEdited(text.replace('protocol C', 'protocol A'))).toBe(true);
  expect(isEdited(text.replace('size 1G', 'size 2G'))).toBe(true);
  expect(() => readCluster(written(text.replace('size 1G', 'size big')))).toThrow("'# udrbd: size big'");
});

test('init overwrites nothing, keeps the secret private, takes free numbers, and warns of two nodes', async () => {
  const words = [...machines.node('a'), ...machines.node('b')];
  expect(await machines.must('a', 'udrbd', 'init', 'r0', ...words)).toContain('split brain');
  expect(fs.statSync(machines.file('r0.res')).mode & 0o777).toBe(0o600);
  const before = read('r0.res');
  expect(await machines.on('a', 'udrbd', 'init', 'r0', ...words)).toMatchObject({
    status: 1,
    output: expect.stringContaining('overwrites nothing'),
  });
  expect(read('r0.res')).toBe(before);

  fs.writeFileSync(machines.file('r1.mount'), 'mine');
  const managed = [
    'init',
    'r1',
    ...words,
    ...machines.node('c'),
    '--mount=/srv/a-b',
    '--manager=reactor',
    '--service=x',
  ];
  expect((await machines.on('a', 'udrbd', ...managed)).status).toBe(1);
  expect(fs.readdirSync(machines.folder).sort()).toEqual(['r0.res', 'r1.mount']);
  fs.rmSync(machines.file('r1.mount'));
  await machines.must('a', 'udrbd', ...managed);
  expect(read('r1.toml')).toContain("start = ['srv-a\\x2db.mount', 'x.service']");
  const [r0, r1] = ['r0.res', 'r1.res'].map((name) => readCluster(machines.file(name)).cluster);
  expect([r0?.nodes[0]?.minor, r1?.nodes[0]?.minor]).toEqual([0, 1]);
  expect(r1?.nodes[0]?.port).not.toBe(r0?.nodes[0]?.port);
  expect(r1?.secret).not.toBe(r0?.secret);
});

test('--tls gives each node a certificate of one authority, also a node that is added later', async () => {
  await machines.init('ab', '--tls');
  await machines.must('a', 'udrbd', 'init', '--from=r0.res', ...machines.node('c'), '--output=new/r0.res');
  const authority = new X509Certificate(read('r0.ca.pem'));
  for (const [stem, host] of [
    ['r0', 'a'],
    ['r0', 'b'],
    ['new/r0', 'c'],
  ] as const) {
    const certificate = new X509Certificate(read(`${stem}.node-${host}.pem`));
    expect(certificate.verify(authority.publicKey)).toBe(true);
    expect(certificate.subjectAltName).toBe(`DNS:${host}`);
    expect(certificate.checkPrivateKey(createPrivateKey(read(`${stem}.node-${host}.key`)))).toBe(true);
  }
  expect(await machines.must('a', 'drbdadm', '-c', 'new/r0.res', 'check')).toBe('0 errors, 0 warnings\n');
});

(hasTerminal ? test : test.skip)(
  'on a terminal it asks for what is missing, and again after a bad answer',
  async () => {
    const script = `cd ${machines.folder}; udrbd init; exec sleep 600`;
    const terminal = new Terminal(150, 41, machines.environment('a'), ['sh', '-c', script]);
    try {
      const dialogue: readonly (readonly [RegExp, string])[] = [
        [/Name of the resource/, 'web'],
        [/Node 1/, 'n1'],
        [/not HOST=ADDRESS[^]*Node 1/, 'n1=192.0.2.1'],
        [/Node 2/, 'n2=192.0.2.2'],
        [/Node 3/, ''],
        [/as tiebreaker/, 'n3=192.0.2.3'],
        [/Disk on each/, '/var/lib/web.img'],
        [/Size/, '2G'],
        [/Folder/, '/srv'],
      ];
      for (const [question, answer] of dialogue) {
        await terminal.shows(question);
        terminal.type(answer, 'Enter');
      }
      await terminal.shows(/udrbd join web.res/);
    } finally {
      terminal.close();
    }
    const { cluster } = readCluster(machines.file('web.res'));
    expect(cluster).toMatchObject({ size: 2 ** 31, mount: '/srv' });
    expect(cluster.nodes.map(({ disk }) => disk)).toEqual([
      '/var/lib/web.img',
      '/var/lib/web.img',
      undefined,
    ]);
  },
);

test('install-units writes units that name this installation, and removes them again', async () => {
  await machines.must('a', 'udrbd', 'install-units', '--root=root');
  const [, program = ''] = /^ExecStart=(\S+)/m.exec(read('root/etc/systemd/system/drbd@.service')) ?? [];
  expect(program).toBe(path.resolve(__dirname, '../../bin/drbdadm'));
  await machines.must('a', 'udrbd', 'install-units', '--root=root', '--remove');
  expect(await machines.must('a', 'find', 'root', '-type', 'f')).toBe('');
});

test('units are named as systemd-escape names them', () => {
  expect(resourceTarget('my-db.1')).toBe('drbd@my\\x2ddb.1.target');
  expect(mountUnit('/.a/é@b_c')).toBe('\\x2ea-\\xc3\\xa9\\x40b_c.mount');
});

test.each(
  [initCommand(), applyCommand(), joinCommand(), removeCommand(), unitsCommand()].map(
    (command) => [command.name(), command] as const,
  ),
)('completion and the manual page have every option of %s', (name, command) => {
  const options = command.options.filter(({ hidden }) => !hidden).map(({ long = '' }) => long);
  const root = path.join(__dirname, '../..');
  const ask = `. "$0"; COMP_WORDS=(udrbd ${name} -); COMP_CWORD=2; _udrbd; echo "\${COMPREPLY[@]}"`;
  const { stdout } = spawnSync('bash', ['-c', ask, path.join(root, 'packaging/completions/udrbd')], {
    env: { PATH: `${root}/bin:${process.env.PATH}` },
    encoding: 'utf8',
  });
  expect(stdout.trim().split(' ').sort()).toEqual([...options, '--help'].sort());
  const page = fs.readFileSync(path.join(root, 'man/udrbd.8'), 'utf8').replaceAll('\\-', '-');
  for (const option of options) expect(page).toContain(option);
});

test('--backup is kept in the file, and is a plain folder outside of the resource', () => {
  const cluster = plan({ backup: '/mnt/backup/', mount: '/srv' });
  expect(readCluster(written(resourceFile(cluster))).cluster.backup).toBe('/mnt/backup');
  expect(resourceFile(plan({ backup: false }))).toContain('# udrbd: backup no\n');
  expect(() => plan({ backup: '/a %n' })).toThrow("cannot back up to '/a %n'");
  expect(() => plan({ backup: '/srv/backup', mount: '/srv' })).toThrow('on the resource itself');
});

/** What the drbdadm of DRBD 8.4 accepts in a drbd.conf, ours accepts too, and hands the same settings to drbdsetup. */
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { drbdadm } from '../drbdadm/run-drbdadm';
import { withPrograms } from '../programs';

const [DRBDADM_84, DRBDSETUP_84] = ['/lib/drbd/drbdadm-84', '/lib/drbd/drbdsetup-84'];
const test = withPrograms(DRBDADM_84, DRBDSETUP_84);

const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'drbdadm-84-'));
const file = path.join(folder, 'drbd.conf');
afterAll(() => fs.rmSync(folder, { recursive: true }));

/** They tune the kernel's block layer, and DRBD 9 has dropped them. */
const DROPPED = /^--(unplug-watermark|max-bio-bvecs|use-bmbv)=/;

/** Options, addresses and the words of attach, wherever they stand in the commands of a dry run. */
function settingsOf(commands: string): readonly string[] {
  // DRBD 8.4 has no node ids.
  const found =
    commands
      .replace(/ --node-id=\d+(?= repair-md)/g, '')
      .match(/(?<= )(--[a-z]\S*|(ipv4|ipv6|sdp|ssocks):\S+|attach \d+ \S+ \S+ \S+)/g) ?? [];
  const settings = found.map((one) => one.toLowerCase()).filter((one) => !DROPPED.test(one));
  return [...new Set(settings)].sort();
}

/** How many of the texts 8.4 accepts, and what ours does differently with those. */
async function compare(
  texts: readonly string[],
  nodes: readonly string[],
): Promise<{ accepted: number; differences: unknown[] }> {
  const result = { accepted: 0, differences: [] as unknown[] };
  for (const text of texts) {
    fs.writeFileSync(file, text.includes('global') ? text : `global { disable-ip-verification; }\n${text}`);
    for (const node of nodes) {
      const args = ['-c', file, '-d', 'up', 'all'];
      const theirs = spawnSync(DRBDADM_84, args, { env: { __DRBD_NODE__: node }, encoding: 'utf8' });
      if (theirs.status !== 0) break;
      if (node === 'alpha') result.accepted++;
      const ours = await drbdadm(node, args);
      const [wanted, got] = [theirs.stdout, ours.stdout].map((commands) => settingsOf(commands).join(' '));
      if (ours.exit !== 0 || wanted !== got)
        result.differences.push({ text, node, wanted, got, said: ours.stderr });
    }
  }
  console.log(`${result.accepted} of ${texts.length} configurations are valid in 8.4, and were compared`);
  return result;
}

const DISK = 'device /dev/drbd0; disk /dev/a; meta-disk internal;';
const hosts = (alpha = DISK, beta = DISK): string =>
  `on alpha { ${alpha} address 10.0.0.1:7788; } on beta { ${beta} address 10.0.0.2:7788; }`;
const resource = (statements: string, ofHosts = hosts()): string =>
  `resource r0 { ${statements} ${ofHosts} }`;

/** Every option of a command of drbdsetup-84: with each name of a choice, or both limits of a number. */
function statementsOf(command: string): readonly (readonly string[])[] {
  const help = execFileSync(DRBDSETUP_84, ['xml-help', command], { encoding: 'utf8', stdio: 'pipe' });
  return [...help.matchAll(/<option name="(.+?)" type="(.+?)">([^]*?)<\/option>/g)].map(
    ([, name, type, body = '']) => {
      if (type === 'boolean') return [`${name} no;`, `${name};`, `no-${name};`];
      if (type === 'string') return [`${name} "3";`];
      return [...body.matchAll(/<(?:handler|min|max)>(.+?)</g)].map(([, value]) => `${name} ${value};`);
    },
  );
}

test('every option, with every choice and limit', async () => {
  const sections = { attach: 'disk', connect: 'net', 'resource-options': 'options' };
  const texts = Object.entries(sections).flatMap(([command, section]) =>
    statementsOf(command).flatMap((statements) => [
      ...statements.map((statement) => resource(`${section} { ${statement} }`)),
      ...statements
        .slice(-1)
        .flatMap((statement) => [
          resource(`syncer { ${statement} }`),
          `common { ${section} { ${statement} } } ${resource('')}`,
          resource(`volume 0 { ${DISK} ${section} { ${statement} } }`, hosts('', '')),
          resource('', hosts(`${DISK} ${section} { ${statement} }`)),
        ]),
    ]),
  );
  const { accepted, differences } = await compare(texts, ['alpha']);
  expect(differences).toEqual([]);
  expect(accepted).toBeGreaterThan(200);
});

const volume = (number: number, options: string): string =>
  `volume ${number} { ${DISK} disk { ${options} } }`;
const SECOND =
  'resource r1 { device minor 1; disk /dev/b; meta-disk internal; on alpha { address 10.0.0.1:7789; } on beta { address 10.0.0.2:7789; } }';
const HANDLERS =
  'pri-on-incon-degr pri-lost-after-sb pri-lost fence-peer outdate-peer unfence-peer local-io-error initial-split-brain ' +
  'split-brain out-of-sync before-resync-target after-resync-target before-resync-source';

const FORMS = [
  resource(DISK, hosts('', '')),
  resource(DISK, hosts('', 'disk /dev/other;')),
  resource('', hosts(DISK, 'device /dev/drbd7; disk /dev/other; meta-disk /dev/m;')),
  resource('', hosts('device minor 3; disk /dev/a; meta-disk /dev/m[2];')),
  resource('', hosts('device drbd_data minor 3; disk /dev/a; flexible-meta-disk /dev/m;')),
  resource('', hosts('device /dev/drbd0 minor 0; disk /dev/a; flexible-meta-disk internal;')),
  resource(
    `volume 0 { ${DISK} } volume 1 { device minor 1; disk /dev/b; meta-disk internal; }`,
    hosts('', ''),
  ),
  resource(DISK, 'floating 127.0.0.1:7788; floating 10.0.0.2:7788;'),
  resource('', `floating 127.0.0.1:7788 { ${DISK} } floating ipv4 10.0.0.2:7788 { ${DISK} }`),
  resource(DISK, 'on alpha { address ipv6 [fd00::1]:7788; } on beta { address ipv6 [fd00::2]:7788; }'),
  resource(DISK, 'on alpha gamma { address ipv4 10.0.0.1:7788; } on beta { address ipv4 10.0.0.2:7788; }'),
  resource('', hosts(volume(0, 'resync-rate 10M;'), volume(0, 'resync-rate 20M;'))),
  resource('', hosts(volume(0, 'fencing resource-only;'), volume(0, 'al-extents 67;'))),
  resource('protocol b;'),
  resource('ignore-on gamma;'),
  resource('syncer { rate 40M; al-extents 257; verify-alg md5; csums-alg md5; use-rle; cpu-mask 1; }'),
  resource('disk { no-disk-barrier; no-disk-flushes; no-md-flushes; use-bmbv; size 10G; }'),
  resource('net { sndbuf-size 512k; no-tcp-cork; congestion-fill 2G; }'),
  resource('net { after-sb-0pri discard-node-alpha; }'),
  `common { net { after-sb-0pri discard-node-beta; } } ${resource('')}`,
  resource('net { allow-two-primaries; } startup { become-primary-on both; }'),
  resource('startup { wfc-timeout 15; degr-wfc-timeout 60; outdated-wfc-timeout 2; wait-after-sb; }'),
  resource('startup { become-primary-on alpha; stacked-timeouts; }'),
  ...HANDLERS.split(' ').map((name) => resource(`handlers { ${name} "exit 0"; }`)),
  `${SECOND} ${resource('syncer { after r1; }')}`,
  `${SECOND} ${resource('disk { resync-after r1/0; }')}`,
  `common { protocol A; syncer { rate 10M; } } ${resource('protocol C; syncer { rate 20M; }')}`,
  `common { syncer { rate 10M; } } ${resource('disk { resync-rate 20M; }')}`,
  `common { disk { fencing resource-only; } } ${resource('disk { fencing dont-care; }')}`,
  `global { usage-count ask; minor-count 64; dialog-refresh 5; disable-ip-verification; } ${resource('')}`,
  `skip old { anything; } ${resource('')}`,
];

test('the forms of hosts, volumes and sections, also those of 8.3', async () => {
  expect(await compare(FORMS, ['alpha', 'beta'])).toEqual({ accepted: FORMS.length, differences: [] });
});

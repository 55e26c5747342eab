/** Every option that the manuals of DRBD 8.0 to 8.4 had is converted, dropped with its reason, or pointed out. */
import { migrateText } from '../../src/config/migrate/migrate';
import { loadConfig } from '../../src/config/load';
import { type FileReader } from '../../src/language/file-reader';

const hosts = `device /dev/drbd0; disk /dev/sda; meta-disk internal;
  on alpha { address 10.0.0.1:7788; } on beta { address 10.0.0.2:7788; }`;

/** What DRBD 9 has to say about a text. */
function complaintsOf(text: string): readonly string[] {
  const reader: FileReader = {
    read: () => ({ kind: 'text', text }),
    canonicalName: (name) => `/etc/${name}`,
    realPath: (name) => name,
    glob: () => [],
  };
  const { config, diagnostics } = loadConfig({
    configFile: 'drbd.conf',
    nodeName: 'alpha',
    inherit: true,
    reader,
  });
  return [...(config.valid ? [] : ['invalid']), ...diagnostics.map((diagnostic) => diagnostic.text)];
}

function migrated(statement: string): { readonly text: string; readonly looksAt: readonly string[] } {
  const result = migrateText(`resource r0 { ${statement} ${hosts} }`);
  if (result.kind === 'broken') throw new Error(`${statement}: ${result.error.expected}`);
  const troubles = result.notes.filter(({ trouble }) => trouble);
  return { text: result.text, looksAt: troubles.map(({ before }) => before ?? '') };
}

const handlers = [
  ['pri-on-incon-degr', 'pri-lost-after-sb', 'pri-lost', 'outdate-peer', 'fence-peer', 'local-io-error'],
  ['initial-split-brain', 'split-brain', 'out-of-sync'],
  ['before-resync-target', 'after-resync-target', 'before-resync-source'],
].flat();
const of8: Readonly<Record<string, readonly string[]>> = {
  startup: [
    ['wfc-timeout 0', 'degr-wfc-timeout 60', 'outdated-wfc-timeout 60', 'wait-after-sb', 'stacked-timeouts'],
    ['become-primary-on both', 'become-primary-on alpha', 'become-primary-on alpha beta'],
  ].flat(),
  disk: [
    ['on-io-error pass_on', 'on-io-error call-local-io-error', 'on-io-error detach', 'size 10G'],
    ['fencing dont-care', 'fencing resource-only', 'fencing resource-and-stonith'],
    ['use-bmbv', 'no-use-bmbv', 'max-bio-bvecs 1', 'disk-timeout 0', 'al-extents 1237', 'al-updates no'],
    ['no-disk-barrier', 'no-disk-flushes', 'no-disk-drain', 'no-md-flushes'],
    ['disk-barrier no', 'disk-flushes no', 'disk-drain no', 'md-flushes no', 'read-balancing round-robin'],
    ['read-balancing when-congested-remote', 'read-balancing 64K-striping', 'discard-zeroes-if-aligned yes'],
    ['rs-discard-granularity 1M', 'disable-write-same', 'resync-rate 250k', 'resync-after r1'],
    ['c-plan-ahead 20', 'c-delay-target 10', 'c-fill-target 50k', 'c-max-rate 100M', 'c-min-rate 250k'],
  ].flat(),
  net: [
    ['sndbuf-size 0', 'rcvbuf-size 0', 'timeout 60', 'connect-int 10', 'ping-int 10', 'ping-timeout 5'],
    ['max-buffers 2048', 'max-epoch-size 2048', 'ko-count 7', 'unplug-watermark 128', 'allow-two-primaries'],
    ['cram-hmac-alg sha1', 'shared-secret "x"', 'data-integrity-alg md5', 'always-asbp', 'protocol A'],
    [
      'after-sb-0pri disconnect',
      'after-sb-0pri discard-younger-primary',
      'after-sb-0pri discard-zero-changes',
    ],
    ['after-sb-0pri discard-older-primary', 'after-sb-0pri discard-least-changes'],
    ['after-sb-1pri consensus', 'after-sb-1pri violently-as0p', 'after-sb-1pri discard-secondary'],
    ['after-sb-1pri call-pri-lost-after-sb', 'after-sb-2pri violently-as0p', 'after-sb-2pri disconnect'],
    ['after-sb-2pri call-pri-lost-after-sb', 'rr-conflict disconnect', 'rr-conflict violently'],
    ['rr-conflict call-pri-lost', 'no-tcp-cork', 'tcp-cork no', 'on-congestion pull-ahead'],
    ['congestion-fill 1M', 'congestion-extents 100', 'csums-alg md5', 'verify-alg md5', 'use-rle no'],
    ['csums-after-crash-only', 'socket-check-timeout 5'],
  ].flat(),
  syncer: [
    ['rate 10M', 'after r1', 'al-extents 127', 'verify-alg md5', 'csums-alg md5', 'cpu-mask f', 'use-rle'],
    ['c-plan-ahead 20', 'c-delay-target 10', 'c-fill-target 0', 'c-max-rate 100M', 'c-min-rate 4M'],
    ['on-no-data-accessible suspend-io', 'delay-probe-volume 10', 'delay-probe-interval 3'],
    ['throttle-threshold 20', 'hold-off-threshold 100'],
  ].flat(),
  options: ['cpu-mask f', 'on-no-data-accessible io-error'],
  handlers: handlers.map((name) => `${name} "/usr/local/sbin/${name}"`),
  proxy: [
    ['memlimit 100M', 'read-loops', 'bwlimit 5M', 'sndbuf-size 1M', 'rcvbuf-size 1M', 'ping-timeout 10'],
    ['compression on', 'compression off', 'compression "on"', 'compression 3'],
  ].flat(),
};

test('what was not converted is complained of', () => {
  expect(complaintsOf(`resource r0 { syncer { rate 10M; } ${hosts} }`)).not.toEqual([]);
  expect(complaintsOf(`resource r0 { net { bogus 1; } ${hosts} }`)).toContain('invalid');
});

test.each(Object.keys(of8))('%s: DRBD 9 takes what becomes of it, without a word', (section) => {
  const seen = (of8[section] ?? []).map((option) => {
    const { text, looksAt } = migrated(`${section} { ${option}; }`);
    return { option, looksAt, complaints: complaintsOf(text) };
  });
  expect(seen).toEqual(seen.map(({ option }) => ({ option, looksAt: [], complaints: [] })));
});

test.each([
  'net { after-sb-0pri discard-node-alpha; }',
  'net { after-sb-1pri suspend-primary; }',
  'disk { on-io-error panic; }',
  'syncer { group 1; }',
  'syncer { skip; }',
  'handlers { outdate-peer "/usr/lib/heartbeat/drbd-peer-outdater"; }',
])('no successor: %s', (statement) => {
  expect(migrated(statement).looksAt).toContain(statement);
});

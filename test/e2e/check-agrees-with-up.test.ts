/** `check` calls an error exactly what a real daemon refuses, for every listed value of every option and for bad free ones. */
import fs from 'node:fs';
import { drbdadm } from '../../src/lab/in-this-process';
import { type OptionContext, optionsInContext } from '../../src/options/catalogue';
import { Cluster } from './cluster';

let cluster: Cluster;
let plain: string;
beforeAll(async () => {
  cluster = await Cluster.create(2);
  plain = fs.readFileSync(cluster.lab.configFile, 'utf8').replace(/protocol\s+C;/, '');
  await cluster.run(0, 'drbdadm', 'create-md', '--force', 'r0');
});
afterAll(() => cluster.destroy());

const listedValues = (context: OptionContext, section: string): readonly string[] =>
  optionsInContext(context)
    .filter(({ configSections }) => configSections.includes(section))
    .flatMap((option) => {
      const values = option.kind === 'enum' ? option.values : option.kind === 'boolean' ? ['yes', 'no'] : [];
      return values
        .filter((value) => !('default' in option) || value !== option.default)
        .map((value) => `${option.name} ${value};`);
    });

const algorithms = ['verify-alg', 'csums-alg', 'data-integrity-alg', 'cram-hmac-alg'].flatMap((name) =>
  ['sha256', 'sha265', 'crc32c', 'sha1-generic'].map((value) => `${name} ${value};`),
);
const besideProtocol = ['A', 'B'].flatMap((protocol) =>
  [
    'allow-two-primaries yes;',
    'fencing resource-and-stonith;',
    'on-congestion pull-ahead;',
    'on-congestion block;',
  ].map((more) => `protocol ${protocol}; ${more}`),
);
const sections = [
  ...[
    ...listedValues('show_net_options', 'net'),
    ...algorithms,
    ...besideProtocol,
    'transport rdma;',
    'transport tcp;',
    'transport lb-tcp;',
  ].map((text) => `net { ${text} }`),
  ...listedValues('resource_options', 'options').map((text) => `options { ${text} }`),
  ...[
    ...listedValues('attach', 'disk'),
    'block-size 4096;',
    'block-size 1000;',
    'block-size 4096; discard-granularity 512;',
  ].map((text) => `disk { ${text} }`),
];

async function tried(
  section: string,
): Promise<{ readonly check: string; readonly isError: boolean; readonly isRefused: boolean }> {
  const run = (...words: readonly string[]): ReturnType<typeof drbdadm> =>
    drbdadm(cluster.lab, cluster.host(0), ...words);
  fs.writeFileSync(cluster.lab.configFile, plain.replace(/^resource /m, `common { ${section} }\nresource `));
  const [check, up] = [await run('check'), await run('up', 'r0')];
  await run('down', 'r0');
  return { check: check.stdout, isError: check.exitCode !== 0, isRefused: up.exitCode !== 0 };
}

test('check and up agree, and what check advises comes up', async () => {
  const disagreements: string[] = [];
  let refused = 0;
  for (const section of sections) {
    const { check, isError, isRefused } = await tried(section);
    if (isError !== isRefused) disagreements.push(section);
    if (isRefused) refused++;
    const advice = /; write '([a-z-]+ [^{']*;)'/.exec(check)?.[1];
    if (!isRefused && advice !== undefined && (await tried(section.replace(/}$/, `${advice} }`))).isRefused)
      disagreements.push(`${section} with ${advice}`);
  }
  process.stderr.write(
    `${sections.length} configurations were given to check and up; ${refused} were refused\n`,
  );
  expect(disagreements).toEqual([]);
  expect(refused).toBeGreaterThan(12);
});

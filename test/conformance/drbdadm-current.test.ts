/** drbdadm 9.36.2 and ours, on random configurations and on those that drbd-utils publishes. Nothing is carried out. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { drbdadm, isCutOff } from '../drbdadm/run-drbdadm';
import { currentPrograms, currentTree, withCurrentRelease } from './current-release';
import { generateCommand, generateConfig, hasUnclosedQuote, Random } from './drbdadm-generator';
import { generateRareConfig } from './drbdadm-rare-generator';
import { runReal, withoutStackedDevices, writeConfig } from './drbdadm-real';

const CONFIGURATIONS = Number(process.env.UDRBD_CONFIGURATIONS ?? 300);
const home = process.cwd();
let tally = { identical: 0, corrected: [] as string[], differing: [] as string[] };

beforeEach(() => {
  process.chdir(fs.mkdtempSync(path.join(os.tmpdir(), 'drbdadm-current-')));
  fs.writeFileSync('nothing', '');
  tally = { identical: 0, corrected: [], differing: [] };
});
afterEach(() => {
  const directory = process.cwd();
  process.chdir(home);
  fs.rmSync(directory, { recursive: true });
});

const withoutLineNumbers = (xml: string): string => xml.replace(/(conf-file-line="[^"]*):\d+/g, '$1');

/** `corrected`: a fault of the real tool that docs/internals/differences.md lists. */
async function compare(
  label: string,
  node: string,
  args: readonly string[],
  miscounts = false,
): Promise<void> {
  const show = { FAKE_DRBDSETUP_SHOW: path.resolve('nothing') };
  const real = runReal('.', node, args, currentPrograms, show);
  const own = await drbdadm(node, args, show);
  const [theirs, ours] = [real.stdout, own.stdout];
  const isUsage = theirs.startsWith('\nUSAGE: ');
  if (own.exit === real.exit && ours === theirs) tally.identical++;
  else if (real.crashed) tally.corrected.push('crash of the real tool');
  else if (isCutOff(own.stderr)) tally.corrected.push('cut-off file');
  else if (own.exit === real.exit && isUsage) tally.corrected.push('usage text');
  else if (own.exit === real.exit && withoutStackedDevices(ours) === withoutStackedDevices(theirs))
    tally.corrected.push('stacked device');
  else if (own.exit === real.exit && miscounts && withoutLineNumbers(ours) === withoutLineNumbers(theirs))
    tally.corrected.push('lines after an unclosed quote');
  else {
    const [wanted, got] = [theirs.split('\n'), ours.split('\n')];
    const at = wanted.findIndex((line, index) => line !== got[index]);
    tally.differing.push(
      `${label} [${node}] ${args.join(' ')}\n  real ${real.exit}: ${wanted[at]}\n  ours ${own.exit}: ${got[at]}`,
    );
  }
}

function report(what: string): void {
  const { identical, corrected, differing } = tally;
  const kinds = [...Map.groupBy(corrected, (kind) => kind)].map(([kind, all]) => `${kind}: ${all.length}`);
  process.stderr.write(
    `drbdadm, ${what}: ${identical} runs identical, ${corrected.length} corrected (${kinds.join(', ')}), ${differing.length} differ\n`,
  );
  expect(differing.join('\n')).toBe('');
  expect(identical).toBeGreaterThan(10 * corrected.length);
}

withCurrentRelease(
  'random configurations: standard output and exit code',
  async () => {
    const random = new Random(Number(process.env.UDRBD_SEED ?? 1));
    for (let index = 0; index < CONFIGURATIONS; index++) {
      const config = (index % 2 === 0 ? generateConfig : generateRareConfig)(random);
      writeConfig(config);
      for (let each = 0; each < 5; each++)
        await compare(
          `#${index}`,
          random.pick(config.nodes),
          ['-c', 'drbd.conf', ...generateCommand(random, config)],
          hasUnclosedQuote(config),
        );
    }
    report('random configurations');
  },
  900_000,
);

const COMMANDS = [
  'dump',
  'dump-xml',
  'up',
  'adjust',
  'down',
  'attach --discard-my-data',
  'create-md --peers=1',
];
const ON_VOLUME = [
  'cbt-start --id=a1',
  'cbt-start',
  'cbt-flush',
  'cbt-dump --md-snapshot=/s --mode=zero --data-snapshot=/d',
];

withCurrentRelease(
  'published configurations, as each of their hosts: standard output and exit code',
  async () => {
    for (const file of fs.globSync(`${currentTree}/{tests/v9/*.res,scripts/drbd.conf.example}`)) {
      const text = fs.readFileSync(file, 'latin1');
      fs.writeFileSync('drbd.conf', text.replace(/usage-count\s+\w+/, 'usage-count no'), 'latin1');
      const resource = /^\s*resource\s+"?([\w.-]+)/m.exec(text)?.[1];
      const commands = [
        ...COMMANDS.map((one) => `${one} all`),
        ...ON_VOLUME.map((one) => `${one} ${resource}/0`),
      ];
      for (const node of new Set(text.match(/(?<=^\s*on\s+"?)[\w.-]+/gm)))
        for (const command of commands)
          await compare(path.basename(file), node, ['-d', '-c', 'drbd.conf', ...command.split(' ')]);
    }
    report('published configurations');
  },
  900_000,
);

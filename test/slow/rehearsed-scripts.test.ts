/** Scripts of `udrbd rehearse --script` on real daemons: each ends with 0 only if every step ends as rehearsed. */
import { faultCount } from '../../src/rehearse/lab-words';
import { jobs } from '../../src/rehearse/play/jobs';
import { labScript } from '../../src/rehearse/report/lab-script';
import { reportOf } from '../../src/rehearse/report/report';
import { Configuration } from '../../src/rehearse/subject';
import { parseHistory } from '../../src/simulation/history/parse-history';
import { sample } from '../depth';
import { areInstalled } from '../programs';
import { fileWith, rehearse, resourceText, udrbd } from '../rehearse/configurations';

const net = (more = ''): string => `net { ping-int 1; ping-timeout 20; connect-int 1; ${more} }`;
const suspending = `${net('rr-conflict retry-connect;')} options { quorum majority; on-suspended-primary-outdated force-secondary; }`;
const failing = `${net()} options { quorum majority; on-no-quorum io-error; }`;
const configurations = {
  pair: resourceText(2, 0, net(), ['one.example.org', 'two.example.org']),
  'pair with protocol A': resourceText(2, 0, net('protocol A;')),
  'three disks': resourceText(3, 0, suspending),
  'three disks with I/O errors': resourceText(3, 0, failing),
  tiebreaker: resourceText(2, 1, failing),
};
type Name = keyof typeof configurations;

async function mustEndAsRehearsed(name: Name, script: string): Promise<void> {
  const { exitCode, stdout, stderr } = await udrbd(
    'lab',
    'run',
    '--config',
    fileWith(`global { cmd-timeout-short 60; }\n${configurations[name]}`),
    '--',
    'sh',
    fileWith(script, 'sh'),
  );
  if (exitCode !== 0)
    throw new Error(`${stdout}\n${stderr}\n${script.slice(script.indexOf('\ninsist alpha'))}`);
  expect(stdout).toMatch(/^Ended as rehearsed/m);
}

/** As `--script` prints it, for a history that is chosen here: the numbers of cases change with the engine. */
function scriptFor(name: Name, history: string): string {
  const subject = new Configuration(fileWith(configurations[name])).subject('r0');
  const { steps, layout } = parseHistory(history);
  const { firstPrimary } = layout;
  const replay = jobs.replay({ ...subject.layout, firstPrimary }, steps);
  if (replay === undefined) throw new Error('the application does not start');
  const faults = faultCount(steps);
  const groups = [
    {
      firstPrimary,
      faults,
      steps,
      outcome: replay.outcome,
      histories: 1,
      alike: [],
      longestStall: undefined,
    },
  ];
  const verdict = { tolerates: 0, splitBrain: false, lostWrites: false };
  const rehearsal = { verdict, groups, survivesSingleFaults: false, failOverSeconds: null, neverPrimary: [] };
  const [one] = reportOf(subject, rehearsal, { failures: faults, advice: [], tried: null }).cases;
  return one === undefined ? '' : labScript(subject, one, replay.stages, []);
}

const printed: readonly (readonly [Name, number])[] = [
  ['pair', 1],
  ['pair', 2],
  ['pair with protocol A', 1],
  ['three disks', 1],
  ['three disks', 2],
  ['tiebreaker', 1],
];
const chosen: readonly (readonly [Name, string])[] = [
  ['pair', 'fail a; mend a'],
  ['pair', 'kill b; kill a; up a; up b'],
  ['pair', 'kill a; kill b; up a; up b'],
  ['pair with protocol A', 'kill b; up b'],
  ['three disks', 'isolate a; heal'],
  ['three disks', 'kill b; kill c; up c; up b'],
  ['three disks', 'kill a; kill b; up b; up a'],
  ['three disks', 'kill c; up c, until c: Began resync as SyncTarget; kill c; up c'],
  ['three disks with I/O errors', 'isolate a; heal'],
  ['three disks with I/O errors', 'fail b; mend b'],
  ['three disks with I/O errors', 'kill c; kill b; up b; up c'],
  ['tiebreaker', 'unplug a b; heal a b'],
  ['tiebreaker', 'kill c; kill b; up b; up c'],
  ['tiebreaker', 'manager c; kill a; up a'],
];

(areInstalled('qemu-io') ? describe : describe.skip)('ends as rehearsed', () => {
  test.each(sample(printed, 10))('%s, case %i', async (name, number) => {
    const { stdout, exitCode } = await rehearse(
      configurations[name],
      '--failures',
      '1',
      '--script',
      String(number),
    );
    expect(exitCode).toBe(0);
    await mustEndAsRehearsed(name, stdout);
  });
  test.each(sample(chosen, 8))('%s: %s', (name, history) =>
    mustEndAsRehearsed(name, scriptFor(name, history)),
  );

  test('and not if the daemons do something else', async () => {
    const script = scriptFor('pair', 'kill b; up b').replace(/^lab kill .*/m, 'patience=1');
    await expect(mustEndAsRehearsed('pair', script)).rejects.toThrow('NOT as rehearsed');
  });
});

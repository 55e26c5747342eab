import { runDrbdmeta } from '../../src/drbdmeta/run';
import { runDrbdsetup } from '../../src/drbdsetup/run';
import { drbdadm } from '../drbdadm/run-drbdadm';

async function run(line: string): Promise<{ exit: number; stderr: string }> {
  const [programName = '', ...argv] = line.split(' ');
  if (programName === 'drbdadm') return drbdadm('alpha', argv);
  let stderr = '';
  const io = {
    programName,
    env: {},
    stdout: () => undefined,
    stderr: (text: string) => void (stderr += text),
  };
  const exit = await (programName === 'drbdmeta' ? runDrbdmeta(argv, io) : runDrbdsetup(argv, io));
  return { exit, stderr };
}

test.each([
  ['drbdadm cbt-start r0', 'cbt-start', 1],
  ['drbdadm cbt-status r0', 'cbt-status', 1],
  ['drbdadm cbt-dump --data-snapshot=/dev/vg/snap r0', 'cbt-dump', 1],
  ['drbdadm attach --discard-my-data r0', 'attach --discard-my-data', 1],
  ['drbdsetup cbt-flush 0', 'cbt-flush', 20],
  ['drbdsetup cbt-stop 0', 'cbt-stop', 20],
  ['drbdsetup attach 0 disk disk internal --discard-my-data=yes', 'attach --discard-my-data', 20],
  ['drbdmeta - v09 disk internal cbt-dump --mode=zero', 'cbt-dump', 20],
])('%s is refused by name', async (line, name, exit) => {
  const stderr = expect.stringContaining(`'${name}' of drbd-utils 9.36 is not supported. `);
  expect(await run(line)).toMatchObject({ exit, stderr });
});

/** The `cbt-` commands on real daemons, at the same time as a chain of `udrbd backup`. */
import { disksOf } from '../../src/lab/lab-host';
import { lab, succeeds } from './backup-lab';
import { well } from './quick-lab';

const onBoth = async (command: string): Promise<void> => {
  for (const host of ['alpha', 'beta']) await lab.drbdadm(host, command, 'r0');
};

/** Leaves the file `snapshot`, and begins the interval `id`. */
async function takeSnapshot(id: string): Promise<void> {
  await onBoth('suspend-io');
  await lab.drbdadm('alpha', 'cbt-flush', 'r0/0');
  await succeeds('alpha', `cp ${disksOf(lab.host('alpha'))[0]} snapshot`);
  await lab.drbdadm('alpha', 'cbt-start', `--id=${id}`, 'r0/0');
  await onBoth('resume-io');
}
async function changes(): Promise<unknown> {
  const { id, extents } = JSON.parse(
    await succeeds('alpha', 'drbdadm cbt-dump --md-snapshot=snapshot r0/0 2>/dev/null'),
  );
  const dirty: { start: number; length: number }[] = extents.filter(
    (extent: { dirty: boolean }) => extent.dirty,
  );
  return { id, blocks: dirty.map(({ start, length }) => [start / 4096, length / 4096]) };
}
const backUp = (says: RegExp) => succeeds('alpha', 'udrbd backup r0/0 chain --incremental', says);

test('a bookmark and a chain each see the changes since their own last point, also over a reload and a restart', async () => {
  for (const host of ['alpha', 'beta'])
    await succeeds(host, `drbdadm down r0 && drbdadm create-md --force --max-peers=2 r0 && drbdadm up r0`);
  await lab.drbdadm('alpha', 'primary', '--force', 'r0');
  await lab.until(...well);
  await backUp(/a full backup/);
  await lab.fill('alpha', 10, 1);
  await takeSnapshot('a1');
  await lab.fill('alpha', 20, 2);
  await backUp(/16 KiB changed since the last backup; 16 KiB had to be read/);
  await succeeds('alpha', 'drbdd --reload');
  await lab.fill('alpha', 30, 3);
  await succeeds('alpha', 'drbdadm down r0 && drbdadm up r0');
  await lab.until(...well);
  await takeSnapshot('a2');
  expect(await changes()).toEqual({
    id: '00000000000000A1',
    blocks: [
      [20, 1],
      [30, 1],
    ],
  });
  expect(JSON.parse(await lab.on('alpha', 'cbt-status', '0'))).toMatchObject({
    id: '00000000000000A2',
    state: 'valid',
  });
  await lab.drbdadm('alpha', 'cbt-stop', 'r0/0');
  expect(await lab.on('alpha', 'cbt-status', '0')).toBe('{\n  "state": "stopped"\n}\n');
  await backUp(/8 KiB changed since the last backup; 8 KiB had to be read/);
}, 240_000);

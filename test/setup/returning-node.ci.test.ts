/** A node that was removed, and has kept its disk, is added again. It gets a new node-id, which its meta-data do not have. */
import { machinesWithSsh, typed } from './over-ssh';

test('apply refuses the old disk before any change, overwrites it with --data-on, and names swapped disks', async () => {
  const machines = await machinesWithSsh();
  const udrbd = (line: string): Promise<string> => machines.must('a', 'env', ...typed(line));
  try {
    await machines.init('abcd', '--size=16M', '--timeouts=long');
    await udrbd('apply --yes r0.res');
    await udrbd('init --from r0 --remove d');
    await udrbd('apply --yes r0.res');
    await udrbd(`init --from r0 ${machines.node('d').join(' ')}`);
    expect(await machines.on('a', 'env', ...typed('apply --yes r0.res'))).toMatchObject({
      status: 1,
      output: expect.stringMatching(
        /d.img holds a copy of r0 from before a node was removed[^]*--data-on OTHER/,
      ),
    });
    expect(await machines.must('a', 'drbdadm', 'status', 'r0')).not.toMatch(/^ {2}d /m);

    await udrbd('apply --yes --data-on a r0.res');
    await machines.untilUpToDate('d', 4);

    for (const host of 'bc') await machines.must(host, 'drbdadm', 'down', 'r0');
    await machines.must('a', 'sh', '-ec', 'mv b.img spare; mv c.img b.img; mv spare c.img');
    expect((await machines.on('a', 'env', ...typed('apply --yes r0.res'))).output).toMatch(
      /b.img is the disk of c, not of b.*Give each node its own disk back/,
    );
  } finally {
    await machines.destroy();
  }
});

/** The verdicts that follow from DRBD's rules for votes. */
import { FENCING, QUORUM, reportFor, resourceText } from '../rehearse/configurations';

const twoCopies = 'options { quorum majority; quorum-minimum-redundancy 2; }';

// Columns: disks, diskless nodes, options; nodes that may be lost, split brain, lost writes, exit status.
const LAYOUTS: readonly (readonly [number, number, string, number, boolean, boolean, number])[] = [
  [1, 0, '', 0, false, false, 1],
  [2, 0, '', 1, true, true, 1],
  [2, 0, QUORUM, 0, false, false, 1],
  [2, 1, 'options { quorum majority; quorum-minimum-redundancy 1; }', 1, false, false, 0],
  [2, 1, QUORUM, 1, false, false, 0],
  [3, 0, '', 2, true, true, 1],
  [3, 0, QUORUM, 1, false, false, 0],
  [3, 0, twoCopies, 1, false, false, 0],
  [3, 0, 'options { quorum all; }', 0, false, false, 1],
  [3, 0, `${QUORUM} net { protocol A; }`, 1, false, true, 1],
  [4, 0, QUORUM, 1, false, false, 0],
  [4, 1, QUORUM, 2, false, false, 0],
  [5, 0, QUORUM, 2, false, false, 0],
  [5, 0, 'options { quorum majority; quorum-minimum-redundancy 4; }', 1, false, false, 0],
  [2, 0, FENCING, 1, false, false, 0],
  [2, 0, FENCING.replace('resource-and-stonith', 'resource-only'), 1, false, false, 0],
  [2, 0, 'net { fencing resource-and-stonith; }', 0, false, false, 1],
];
test.each(LAYOUTS)(
  '%i disks and %i diskless with "%s"',
  async (disks, diskless, sections, tolerates, splitBrain, lostWrites, exitCode) => {
    expect(await reportFor(resourceText(disks, diskless, sections), '--failures', '1')).toMatchObject({
      verdict: { tolerates, splitBrain, lostWrites },
      exitCode,
    });
  },
);

test('a fence-peer handler that takes a living peer for dead splits the cluster', async () => {
  const { cases, exitCode } = await reportFor(resourceText(2, 0, FENCING));
  expect(exitCode).toBe(0);
  const histories = cases.filter(({ splitBrain }) => splitBrain).map(({ history }) => history.join('; '));
  expect(histories).toContainEqual(expect.stringMatching(/fence-peer exits with 5.*cut alpha beta/));
});

test('in a stacked resource the lower one counts as a node', async () => {
  const upper = `resource up {
    net { protocol A; }
    stacked-on-top-of r0 { device minor 10; address 10.0.1.1:7789; }
    on far { device minor 10; disk /dev/sdc; meta-disk internal; address 10.0.1.2:7789; }
  }`;
  const report = await reportFor(resourceText(2, 0) + upper, 'up', '--failures', '1');
  expect(report.nodes.map(({ name }) => name)).toEqual(['r0', 'far']);
  expect(report.verdict).toEqual({ tolerates: 1, splitBrain: true, lostWrites: true });
});

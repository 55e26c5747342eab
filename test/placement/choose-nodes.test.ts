import { ConnectionState, DiskState } from '../../src/contract/states';
import { whyBanned } from '../../src/diagnosis/cib';
import { whyNoCorosyncQuorum } from '../../src/placement/obstacles';
import { planDrain, planSpread, whyNeeded, whyNotTo } from '../../src/placement/choose-nodes';
import { type Sample, sampleAnswers, silence } from '../status/sample-cluster';

const allOnOne = (count: number): Sample[] =>
  Array.from({ length: count }, (_, index) => sampleAnswers(`r${index}`));

function withTiebreaker(): Sample {
  const answers = sampleAnswers();
  for (const { configured } of answers.hosts)
    configured.hosts = configured.hosts.map((node: Sample) => ({ ...node, isDiskless: node.name === 'n3' }));
  for (const volume of answers.hosts[2].configured.volumes) volume.hasDisk = false;
  for (const { info } of answers.hosts[2].resource.devices)
    Object.assign(info, { disk: DiskState.Diskless, intentionalDiskless: true });
  return answers;
}

test('a drain shares the resources among the other nodes', () => {
  const { moves, obstacles } = planDrain(
    [...allOnOne(4), sampleAnswers('a', 1), sampleAnswers('b', 1)],
    'n1',
  );
  expect([obstacles, moves.map(({ to }) => to)]).toEqual([[], ['n3', 'n3', 'n2', 'n3']]);
});

test('spread makes the numbers even with the fewest moves', () => {
  expect(
    planSpread(allOnOne(10))
      .map(({ to }) => to)
      .sort(),
  ).toEqual(['n2', 'n2', 'n2', 'n3', 'n3', 'n3']);
  expect(planSpread(allOnOne(1))).toEqual([]);
});

test.each<[string, (answers: Sample) => unknown, RegExp]>([
  ['is lost', (answers) => silence(answers, 'n3'), /no quorum: 1 of 3/],
  [
    'still counts a removed node',
    (answers) => (answers.hosts[2].facts = { volumes: [{ pendingVoters: [3] }] }),
    /does not count/,
  ],
  ['is drained', (answers) => (answers.hosts[2].duties.isDrained = true), /no quorum/],
  [
    'is resyncing',
    (answers) => (answers.hosts[2].resource.devices[1].info.disk = DiskState.Inconsistent),
    /no quorum/,
  ],
  [
    'is needed for redundancy',
    (answers) => (answers.hosts[0].resource.options['quorum-minimum-redundancy'] = 3),
    /wants 3/,
  ],
])('a node cannot be spared while another %s', (_, change, reason) => {
  const answers = sampleAnswers();
  change(answers);
  for (const node of ['n1', 'n2']) expect(whyNeeded(answers, node)).toMatch(reason);
});

test('with a tiebreaker, any one node can be spared, but no second one', () => {
  const answers = withTiebreaker();
  expect(['n1', 'n2', 'n3'].map((node) => whyNeeded(answers, node))).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
  expect(whyNotTo(answers, 'n3')).toBe('n3 has no disk');
  silence(answers, 'n3');
  expect(whyNeeded(answers, 'n2')).toMatch(/no quorum/);
});

test('nothing moves away from a Primary that does not answer', () => {
  const answers = sampleAnswers();
  silence(answers, 'n1');
  expect(whyNotTo(answers, 'n2')).toBe('n1 is Primary, and does not answer');
});

test('a node cannot be spared while it may have writes of its own', () => {
  const answers = sampleAnswers();
  for (const { resource } of answers.hosts) resource.options.quorum = 'off';
  for (const peer of answers.hosts[0].resource.connections) peer.info.connection = ConnectionState.StandAlone;
  expect(whyNeeded(answers, 'n2')).toMatch(/each may have data that the other lacks/);
});

/** As corosync-quorumtool 3.1 prints it. */
const votes = (total: number, quorum: number): string => `Expected votes:   4
Total votes:      ${total}
Quorum:           ${quorum}  
Flags:            Quorate 

    Nodeid      Votes Name
         1          1 a
         3          1 c (local)
`;

test.each([
  ['all four are up', [votes(4, 3)], false],
  ['another is off', [votes(3, 3), ''], true],
  ['another is drained, and still runs', [votes(4, 3), votes(4, 3)], true],
  ['Corosync is stopped on it', ['', votes(3, 3)], false],
])('whether Corosync needs a node when %s', (_, reports, isNeeded) =>
  expect(whyNoCorosyncQuorum(reports) !== undefined).toBe(isNeeded),
);

test("the administrator's ban is found on its node only", () => {
  const xml = '<constraints><rsc_location id="cli-ban-clone-r0-on-b" rsc="clone-r0" node="b"/></constraints>';
  expect(['a', 'b'].map((node) => whyBanned(xml, 'clone-r0', node) !== undefined)).toEqual([false, true]);
});

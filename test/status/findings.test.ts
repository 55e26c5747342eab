import { groupIn } from '../../src/health/mount-holders';
import { makeReport } from '../../src/status/make-report';
import { statusMetrics, statusText } from '../../src/status/status-text';
import { HOUR, NOW, type Sample, sampleAnswers, silence } from './sample-cluster';

const each = (change: (node: Sample) => unknown) => (answers: Sample) => answers.hosts.forEach(change);
const on = (index: number, change: (node: Sample) => unknown) => (answers: Sample) =>
  change(answers.hosts[index]);

test('a healthy resource has no finding', () => {
  expect(makeReport([sampleAnswers()], NOW)).toMatchObject({
    status: 'ok',
    problems: [],
    notes: [],
    resources: [{ primaries: ['n1'], goodCopies: 3, wantedCopies: 3, usedPercent: 40 }],
  });
});

test.each<[string, string[], (answers: Sample) => unknown]>([
  ['a stopped service', ['service-down'], on(0, (n) => (n.duties.units['smbd.service'].active = 'failed'))],
  ['a missing mount', ['service-down'], on(0, (n) => (n.duties.mounts = []))],
  ['a missing address', ['service-down'], on(0, (n) => (n.duties.hasAddress = false))],
  ['an address on a Secondary', ['stray-address'], on(1, (n) => (n.duties.hasAddress = true))],
  [
    'down everywhere',
    ['service-down', 'not-up'],
    each((n) => delete n.resource && (n.duties.hasAddress = false)),
  ],
  ['suspended I/O', ['suspended-user'], on(0, (n) => (n.resource.info.suspUser = true))],
  ['a read-only file system', ['read-only'], on(0, (n) => (n.duties.mounts[0].isReadOnly = true))],
  ['a full file system', ['nearly-full'], on(0, (n) => (n.duties.mounts[0].free = 1))],
  ['a backup that never ran', ['backup-overdue'], each((n) => delete n.duties.backupAt)],
  ['an old backup', ['backup-overdue'], each((n) => (n.duties.backupAt = NOW - 37 * HOUR))],
  ['an old backup on one node only', [], on(0, (n) => (n.duties.backupAt = NOW - 99 * HOUR))],
  [
    'a first backup that is not due',
    [],
    each((n) => delete n.duties.backupAt && (n.duties.wanted.since = NOW)),
  ],
  [
    'a first backup that has failed',
    ['backup-overdue'],
    each((n) => ([n.duties.backupAt, n.duties.wanted.since] = [0, NOW])),
  ],
  ['a scrub that never ran', ['scrub-overdue'], each((n) => (n.duties.wanted.since = NOW - 41 * 24 * HOUR))],
  [
    'a stopped timer',
    ['timer-off'],
    on(2, (n) => (n.duties.units['drbd-backup@r0.timer'].active = 'inactive')),
  ],
  [
    'a disabled manager',
    ['not-at-boot'],
    on(2, (n) => (n.duties.units['pacemaker.service'].enabled = 'disabled')),
  ],
  ['a deleted file', ['not-at-boot'], on(2, (n) => delete n.configured && delete n.duties)],
  ['a renamed node', ['unknown-host-name'], on(2, (n) => (n.unknownName = ['n1', 'n2', 'n3']))],
  ['a broken configuration', ['syntax-error'], on(2, (n) => (n.syntaxError = 'Parse error'))],
  ['a silent Secondary', ['node-silent'], (answers) => silence(answers, 'n3')],
  ['a Primary that only ssh cannot reach', ['node-silent'], (answers) => silence(answers, 'n1')],
])('%s: %j', (_, ids, change) => {
  const answers = sampleAnswers();
  change(answers);
  const { problems, status } = makeReport([answers], NOW);
  expect(problems.map(({ id }) => id)).toEqual(ids);
  expect(status === 'ok').toBe(ids.length === 0);
  for (const { steps } of problems) expect(steps[0]).toMatchObject({ host: expect.stringMatching(/^n\d$/) });
});

test('a lost node is one problem, whatever the number of resources', () => {
  const cluster = Array.from({ length: 300 }, (_, index) => sampleAnswers(`r${index}`));
  for (const answers of cluster) silence(answers, 'n3');
  const report = makeReport(cluster, NOW);
  expect(statusText(report, 79)).toMatch(
    /^1 problem: 300 resources on 3 nodes.\n\nWARNING r0, r1, .* and 294 more on n3: node does not answer/,
  );
  expect(statusMetrics(report).match(/^udrbd_cluster_problem\{.*problem="node-silent"/gm)).toHaveLength(300);
});

test('names do not control the terminal', () => {
  expect(statusText(makeReport([sampleAnswers('a\u001b[2J')], NOW), 79)).toContain('a?[2J');
});

test.each([
  [`0::/system.slice/docker-${'0123456789abcdef'.repeat(4)}.scope`, 'container 0123456789ab'],
  ['0::/lxc.payload.shop/system.slice/cron.service', 'container shop'],
  ['0::/system.slice/smbd.service', 'smbd.service'],
  ['0::/user.slice/session-1.scope', undefined],
])('a holder in %s is named by %s', (cgroup, name) => expect(groupIn(cgroup)).toBe(name));

/** The alert rules and the Grafana dashboard, on metrics as the daemon writes them. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { diagnose } from '../../src/diagnosis/diagnose';
import { MetricsText } from '../../src/metrics/metrics-text';
import { LatencyCounter } from '../../src/engine/model/latency-counter';
import { complaintOfPromtool } from '../e2e/alerts';
import { withPrograms } from '../programs';
import { sampleAnswers } from './sample-cluster';

const withPromtool = withPrograms('promtool');
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-rules-'));
afterAll(() => fs.rmSync(folder, { recursive: true }));

function exported({ suspUser = false, last = NaN, expected = NaN } = {}): string {
  const [subject, counter, metrics] = [sampleAnswers().hosts[0], new LatencyCounter(), new MetricsText('1')];
  for (const milliseconds of [0.05, 1, 7, 9000]) counter.add(milliseconds, 4096);
  const latency = { read: new LatencyCounter().totals, write: counter.totals, flush: counter.totals };
  subject.facts = {
    volumes: [{ volume: 0, latency, unconfiguredNodes: [], bitmapUuids: [] }],
    connections: [],
  };
  subject.resource.info.suspUser = suspUser;
  const time = (hours: number) => () => (Number.isNaN(hours) ? undefined : hours * 3_600_000);
  metrics.add(subject, diagnose(subject), { last: time(last), expectedSince: time(expected) });
  return metrics.toString();
}

test('latency is a histogram', () => {
  const values = [...exported().matchAll(/operation="write"(?:,le="(0.0001|0.001|5|\+Inf)")?\} (\S+)/g)].map(
    (found) => found[2],
  );
  expect(values).toEqual(['1', '2', '3', '4', '9.00805', '4', '16384']);
});

withPromtool('I/O that stays suspended fires an alert', () => {
  const cases = [{ metrics: exported({ suspUser: true }), resource: 'r0', alerts: ['DrbdIoSuspended'] }];
  expect(complaintOfPromtool(folder, cases)).toBe('');
});

withPromtool('the backup alert tells clusters apart, and knows of backups that never ran', () => {
  // By job: the hours of the last backup on each node, and since when backups are expected. It is hour 100.
  const jobs = {
    never: [[NaN, NaN], 1],
    new: [[NaN, NaN], 90],
    failing: [[0, 0], 1],
    old: [[1, 2], 1],
    good: [[1, 90], 1],
  } as const;
  const series = Object.entries(jobs).flatMap(([job, [times, expected]]) =>
    times.flatMap((last, node) =>
      [...exported({ last, expected }).matchAll(/^(udrbd_backup\w+)\{(.*volume="0".*)\} (\S+)$/gm)].map(
        ([, name, labels, value]) => ({
          series: `${name}{${labels},job="${job}",instance="n${node}"}`,
          values: `${value}x1500`,
        }),
      ),
    ),
  );
  const firing = ['never', 'failing', 'old'].map((job) => ({ labels: `{job="${job}"}`, value: 1 }));
  const ask = {
    expr: 'count by (job) (ALERTS{alertstate="firing"})',
    eval_time: '100h',
    exp_samples: firing,
  };
  const rules = path.join(__dirname, '../../packaging/drbd-alerts.yml');
  const tests = [{ interval: '4m', input_series: series, promql_expr_test: [ask] }];
  fs.writeFileSync(
    `${folder}/test.yml`,
    JSON.stringify({ rule_files: [rules], evaluation_interval: '20m', tests }),
  );
  expect(spawnSync('promtool', ['test', 'rules', `${folder}/test.yml`], { encoding: 'utf8' })).toMatchObject({
    status: 0,
    stderr: '',
  });
});

withPromtool("Grafana's queries are valid, and name metrics that exist", () => {
  const { panels } = require('../../packaging/grafana-dashboard.json');
  const queries: string[] = panels.flatMap(({ targets }: { targets: { expr: string }[] }) =>
    targets.map(({ expr }) => expr),
  );
  const rules = queries.map((query, index) => ({
    record: `q${index}`,
    expr: query.replaceAll('$__rate_interval', '5m'),
  }));
  fs.writeFileSync(`${folder}/rules.yml`, JSON.stringify({ groups: [{ name: 'grafana', rules }] }));
  expect(spawnSync('promtool', ['check', 'rules', `${folder}/rules.yml`]).status).toBe(0);
  const metrics = exported({ suspUser: true, last: 1 });
  const absent = queries
    .flatMap((query) => query.match(/\w+(?=\{)/g) ?? [])
    .filter((name) => !metrics.includes(`\n${name}{`));
  // Of `status --metrics`, and of a node that has run a scrub.
  expect(absent).toEqual(['udrbd_cluster_problem', 'udrbd_scrub_last_finished_timestamp_seconds']);
});

/** Whether the alert rules fire: what real hosts exported is kept, and promtool takes it for hours of the same. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import http from 'node:http';
import path from 'node:path';
import { type LabHost } from '../../src/lab/lab-host';
import { areInstalled } from '../programs';

export const hasPromtool = areInstalled('promtool');
const rules = path.join(__dirname, '../../packaging/drbd-alerts.yml');

export function exportedBy({ runDirectory }: LabHost): Promise<string> {
  const socketPath = path.join(runDirectory, 'metrics.sock');
  return new Promise((resolve, reject) => {
    const request = http.get({ socketPath, path: '/metrics' }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (piece: string) => (text += piece));
      response.on('end', () => resolve(text));
    });
    request.on('error', reject);
  });
}

/** For each kept state the alerts that fire for a resource two hours later; the result is promtool's complaint. */
export function complaintOfPromtool(
  directory: string,
  cases: readonly {
    readonly metrics: string;
    readonly resource: string;
    readonly alerts: readonly string[];
    readonly freeBytesPerMinute?: number;
  }[],
): string {
  const tests = cases.map(({ metrics, resource, alerts, freeBytesPerMinute = 0 }) => ({
    interval: '1m',
    input_series: metrics
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('#'))
      .map((line) => {
        const end = line.lastIndexOf(' ');
        const step = line.startsWith('udrbd_device_filesystem_free_bytes') ? freeBytesPerMinute : 0;
        return {
          series: line.slice(0, end),
          values: `${line.slice(end + 1)}${step < 0 ? '' : '+'}${step}x180`,
        };
      }),
    promql_expr_test: [
      {
        expr: `count by (alertname) (ALERTS{alertstate="firing", name="${resource}"})`,
        eval_time: '2h',
        exp_samples: alerts.map((alertname) => ({ labels: `{alertname="${alertname}"}`, value: 1 })),
      },
    ],
  }));
  // JSON is YAML, too.
  const file = path.join(directory, 'alerts-test.yml');
  fs.writeFileSync(file, JSON.stringify({ rule_files: [rules], evaluation_interval: '1m', tests }));
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', file], { encoding: 'utf8' });
  return status === 0 ? '' : `${stdout}${stderr}`;
}

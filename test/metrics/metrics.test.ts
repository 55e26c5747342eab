/** Metrics for Prometheus: the names of drbd-reactor's exporter, and a server that does nothing else. */
import fs from 'node:fs';
import http from 'node:http';
import os from 'node:os';
import path from 'node:path';
import { readMetricsPlace } from '../../src/metrics/metrics-place';
import { MetricsServer } from '../../src/daemon/control/metrics-server';
import { until } from '../until';
import { sampleSnapshot } from '../contract/sample-snapshot';

const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-metrics-'));
const socketPath = path.join(directory, 'metrics.sock');
let server: MetricsServer;
beforeAll(async () => {
  // Left behind by a daemon that was killed.
  fs.writeFileSync(socketPath, '');
  const snapshots = () => [sampleSnapshot('r"0'), sampleSnapshot('r1')];
  server = new MetricsServer({ directory, nodeName: 'alpha', release: '1.2', snapshots }, 'socket');
  await until('it listens', () => fs.existsSync(socketPath) && fs.statSync(socketPath).isSocket());
});
afterAll(() => {
  server.close();
  fs.rmSync(directory, { recursive: true, force: true });
});

function ask(method: string, where: string): Promise<{ status: number | undefined; text: string }> {
  return new Promise((resolve, reject) => {
    const request = http.request({ socketPath, method, path: where }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (piece: string) => (text += piece));
      response.on('end', () => resolve({ status: response.statusCode, text }));
    });
    request.on('error', reject).end();
  });
}

test('all that dashboards for drbd-reactor ask for', async () => {
  const { status, text } = await ask('GET', '/metrics');
  expect(status).toBe(200);
  expect(text.split('\n')).toEqual(
    expect.arrayContaining([
      'drbdreactor_up 1',
      'drbd_resource_resources 2',
      'drbd_resource_role{name="r1",drbd_resource_role="Secondary"} 1',
      'drbd_resource_role{name="r\\"0",drbd_resource_role="Primary"} 0',
      'drbd_device_state{name="r1",volume="1",minor="1",drbd_device_state="UpToDate"} 1',
      'drbd_device_size_bytes{name="r1",volume="0",minor="0"} 1073741824',
    ]),
  );
  // All lines of a metric stand together, once.
  const names = text.match(/^# TYPE \S+/gm) ?? [];
  expect(new Set(names).size).toBe(names.length);
});

test('anything else is refused, and the server goes on', async () => {
  expect((await ask('GET', '/etc/passwd')).status).toBe(404);
  expect((await ask('GET', '//[')).status).toBe(404);
  expect((await ask('POST', '/metrics')).status).toBe(405);
  expect((await ask('HEAD', '/metrics?x=1')).status).toBe(200);
});

test('where they are served', () => {
  expect(readMetricsPlace({})).toBeUndefined();
  expect(readMetricsPlace({ UDRBD_METRICS: 'socket' })).toBe('socket');
  expect(readMetricsPlace({ UDRBD_METRICS: '[::1]:9942' })).toEqual({ host: '::1', port: 9942 });
  expect(() => readMetricsPlace({ UDRBD_METRICS: '9942' })).toThrow(/neither 'socket' nor HOST:PORT/);
});

/** `drbdadm why` where a lost host concerns many resources: a few are explained, the others named. The daemon is played. */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { ControlServer } from '../../src/daemon/control/server';
import { type ResourceSnapshot } from '../../src/contract/snapshot';
import { ConnectionState } from '../../src/contract/states';
import { programDirectory } from '../../src/lab/lab-host';
import { sampleSnapshot } from '../contract/sample-snapshot';

const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-why-'));
let server: ControlServer | undefined;

/** `why` would say of any other path that the disk was deleted. */
const onExistingDisks = (sample: ResourceSnapshot): ResourceSnapshot => ({
  ...sample,
  devices: sample.devices.map((device) => ({
    ...device,
    ...(device.disk && { disk: { ...device.disk, backingDevice: '/dev/null' } }),
  })),
});

beforeAll(async () => {
  const snapshots = Array.from({ length: 1000 }, (_, index) => {
    const sample = onExistingDisks(sampleSnapshot(`res${index}`));
    const connections = sample.connections.map((connection) => ({
      ...connection,
      info: { ...connection.info, connection: ConnectionState.Connecting },
    }));
    return index < 10 ? sample : { ...sample, connections };
  });
  const callbacks = { onRequest: () => undefined, snapshots: () => snapshots };
  server = await ControlServer.listen({ directory, nodeName: 'alpha', release: 'test' }, callbacks);
});
afterAll(async () => {
  await server?.close();
  fs.rmSync(directory, { recursive: true, force: true });
});

test('1,000 resources of which 990 have lost the same hosts', async () => {
  const config = path.join(directory, 'drbd.conf');
  fs.writeFileSync(config, 'global { usage-count no; }\n');
  const { stdout } = await promisify(execFile)(path.join(programDirectory(), 'drbdadm'), ['why'], {
    env: { ...process.env, UDRBD_RUN_DIR: directory, UDRBD_CONFIG: config, __DRBD_NODE__: 'alpha' },
  });
  expect(stdout.match(/^res\d+ on alpha:$/gm)).toEqual(
    [10, 11, 12].map((number) => `res${number} on alpha:`),
  );
  expect(stdout.replaceAll(/\s+/g, ' ')).toMatch(
    /987 more \(waits for peer1; waits for peer2\): res13, res14, .* and 967 more\..* 10 of 1000 resources are/,
  );
});

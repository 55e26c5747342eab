/** The tests of both front ends, on loop and FUSE. Needs root. */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { removeStaleDevices } from '../../src/daemon/block-device/stale-devices';
import { freePort } from '../daemon/port-waiters';
import { oldKernel, testWith } from '../e2e/device-lab';
import { Pair, type Place } from '../front-ends/pair';
import { frontEndSuite, PROGRAMS } from '../front-ends/suite';

const it = testWith('loop devices as the front end', PROGRAMS, oldKernel());
jest.setTimeout(300_000);

const bash: Place['bash'] = (script) =>
  new Promise((resolve) =>
    execFile('bash', ['-c', script], (error, stdout, stderr) =>
      resolve({ status: error === null ? 0 : 1, stdout, stderr }),
    ),
  );

let pair: Pair;
let folder: string;
if (it === test) {
  beforeAll(async () => {
    folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-front-'));
    pair = new Pair({ driver: 'loop', folder, port: await freePort('127.0.0.1'), bash });
    await pair.setUp();
  });
  afterAll(async () => {
    await pair.run('touch stop; ! mountpoint -q mnt || umount -l mnt');
    await removeStaleDevices(`${folder}/beta`, `${folder}/dev-beta`);
  });
}

frontEndSuite({ it, driver: 'loop', pair: () => pair });

import fs from 'node:fs';
import zlib from 'node:zlib';
import { goldenFolder } from '../metadata/golden-images';
import { type Entry, playSession } from './random-sessions';
import { runHere, ScratchHost } from './scratch-host';

const recording: Record<string, Entry[]> = JSON.parse(
  zlib.gunzipSync(fs.readFileSync(`${goldenFolder}/sessions-9.36.json.gz`)).toString(),
);
const scratch = new ScratchHost();
afterAll(() => scratch.remove());

test.each(Object.keys(recording))(
  'the commands on random image %s give what drbd-utils 9.36.2 gave',
  async (seed) => {
    expect(await playSession(Number(seed), scratch, (argv) => runHere(scratch, argv))).toEqual(
      recording[seed],
    );
  },
  120_000,
);

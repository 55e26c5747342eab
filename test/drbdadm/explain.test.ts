import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { optionsInSection } from '../../src/options/catalogue';
import { type Answer, drbdadm } from './run-drbdadm';

const configuration = `global { usage-count no; disable-ip-verification; }
common { options { quorum majority; } disk { c-max-rate 100M; } }
resource r0 {
  device minor 0; disk /dev/a;
  net { ping-int 5; }
  on alpha { node-id 0; address 10.0.0.1:7789; }
  on beta { node-id 1; address 10.0.0.2:7789; }
  on gamma { node-id 2; address 10.0.0.3:7789; }
  connection-mesh { hosts alpha beta gamma; }
}
`;
const ownDirectory = path.join(__dirname, '../../bin');

let file = '';
beforeAll(() => {
  file = path.join(fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'drbdadm-explain-'))), 'drbd.conf');
  fs.writeFileSync(file, configuration);
});
afterAll(() => fs.rmSync(path.dirname(file), { recursive: true }));

const explain = (columns: number | undefined, ...words: readonly string[]): Promise<Answer> =>
  drbdadm('alpha', ['-c', file, 'explain', ...words], {}, { ownDirectory, columns: () => columns });

test('a default, what it amounts to, and what the option does', async () => {
  expect(await explain(undefined, 'r0', 'timeout', '--defaults')).toEqual({
    exit: 0,
    stdout: `connection beta net, connection gamma net
  timeout  60 (6 s)  default
      Time within which the peer has to answer a request. A peer that is late
      with a write is dropped only after ko-count times this time, which is 42
      seconds by default.
`,
    stderr: '',
  });
});

test.each([
  ['c-max-rate', '100M (100 MiB/s)', 'FILE:2 (inherited)'],
  ['c-min-rate', '250k (250 KiB/s)', 'default'],
  ['peer-ack-window', '4096s (2 MiB)', 'default'],
  ['peer-ack-delay', '100 (100 ms)', 'default'],
  ['ping-int', '5 (5 s)', 'FILE:5 (inherited)'],
  ['ping-timeout', '5 (0.5 s)', 'default'],
  ['quorum', 'majority', 'FILE:2 (inherited)'],
  ['fence-peer', 'none', 'default'],
  ['max-buffers', '2048', 'default'],
])('%s is %s: %s', async (option, value, place) => {
  const { stdout } = await explain(80, 'r0', option);
  expect(stdout.split('\n')).toContain(`  ${option}  ${value}  ${place.replace('FILE', file)}`);
});

test('all options of a resource are there, and each is described once', async () => {
  const { stdout, exit } = await explain(80, 'r0');
  expect(exit).toBe(0);
  const names = ['options', 'net', 'disk', 'handlers']
    .flatMap(optionsInSection)
    .filter(({ internal, kind }) => !internal && kind !== 'flag')
    .map(({ name }) => name);
  expect(names.length).toBeGreaterThan(80);
  expect(names.filter((name) => !stdout.includes(`\n  ${name} `))).toEqual([]);
  expect(stdout.match(/Time within which the peer has to answer a request\./g)).toHaveLength(1);
});

test('a pipe gets the columns alone, with what is set', async () => {
  expect(await explain(undefined, 'r0', 'ping-int')).toEqual({
    exit: 0,
    stdout: `connection beta net   ping-int  5  ${file}:5 (inherited)
connection gamma net  ping-int  5  ${file}:5 (inherited)
`,
    stderr: '',
  });
  expect(await explain(undefined, 'r0', 'timeout')).toEqual({
    exit: 1,
    stdout: '',
    stderr: 'timeout is not set in resource r0: its default is in effect.\n',
  });
});

test.each([undefined, 80])(
  'a misspelt option is an error that names the nearest (columns: %s)',
  async (columns) => {
    expect(await explain(columns, 'r0', 'max-bufers')).toEqual({
      exit: 1,
      stdout: '',
      stderr: "drbdadm explain: there is no option 'max-bufers': did you mean 'max-buffers'?\n",
    });
    expect((await explain(columns, 'r0', 'nothing-like-it')).stderr).toContain('see drbd.conf(5)');
  },
);

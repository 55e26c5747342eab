import fs from 'node:fs';
import { unpackArchive } from '../../src/drbdadm/report/archive';
import { withoutSecrets } from '../../src/language/masked-secrets';
import { Machines } from '../setup/machines';

const SECRETS = ['k\\"Tr0ub4dor', '\\", \\"Tr0ub4dor', 'Tr0ub4dor\\\\'];

let machines: Machines;
beforeEach(async () => {
  machines = await Machines.make();
});
afterEach(() => machines.destroy());

async function reported(): Promise<ReadonlyMap<string, string>> {
  const file = (await machines.must('a', 'udrbd', 'report')).trim();
  const archive = unpackArchive(fs.readFileSync(machines.file(file)));
  const files = new Map([...archive].map(([name, bytes]) => [name, bytes.toString()]));
  expect([...files.values()].join()).not.toContain('ub4dor');
  return files;
}

test('a report has no part of secrets with quotation marks and backslashes', async () => {
  const resources = SECRETS.map(
    (secret, index) => `resource r${index} { net { cram-hmac-alg sha256; shared-secret "${secret}"; }
      on a { node-id 0; device minor ${index}; disk none; address ${machines.address('a')}:${7789 + index}; }
      on b { node-id 1; device minor ${index}; disk /d${index}; meta-disk internal; address ${machines.address('b')}:${7789 + index}; } }`,
  );
  fs.mkdirSync(machines.file('a'));
  fs.writeFileSync(machines.file('a/drbd.conf'), resources.join('\n'));
  await machines.must('a', 'drbdadm', 'up', 'all');
  expect(JSON.parse((await reported()).get('show.json') ?? '')).toHaveLength(SECRETS.length);
});

test.each([
  ['k"Tr0ub4dor', true],
  ['Tr0ub4dor\\', true],
  ['k",\nTr0ub4dor', false],
])("nor has it %j from another drbdsetup's text", async (secret, isKept) => {
  fs.writeFileSync(machines.file('shown'), `[{\n    "shared-secret": "${secret}",\n    "a": 1\n}]\n`);
  fs.writeFileSync(
    machines.file('drbdsetup'),
    '#!/bin/sh\nif [ $1 = show ]; then cat shown; else echo [{}]; fi',
    { mode: 0o755 },
  );
  const own = machines.environment('a');
  jest.spyOn(machines, 'environment').mockReturnValue({ ...own, PATH: `${machines.folder}:${own.PATH}` });
  expect((await reported()).has('show.json')).toBe(isKept);
});

test.each(SECRETS)('nor has the excerpt of an error %s', (secret) => {
  const line = `shared-secret "${secret}" x;`;
  expect(withoutSecrets(line, 0, line.length)).toMatch(/^shared-secret "\*+" x;$/);
});

import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { missingAgent } from '../../src/setup/join/drbd-agent';

const AGENTS = 'usr/lib/ocf/resource.d/linbit';
const wrapper = { [`${AGENTS}/drbd`]: fs.readFileSync(`${__dirname}/../../packaging/ocf/drbd`, 'utf8') };

test.each<[string, Record<string, string>, RegExp]>([
  ['no agent', {}, /^drbd-utils$/],
  ["LINBIT's agent", { [`${AGENTS}/drbd`]: '#!/bin/bash' }, /^$/],
  ['the wrapper and the agent', { ...wrapper, [`${AGENTS}/.drbd.distrib`]: '#!/bin/bash' }, /^$/],
  ['only the wrapper', wrapper, /^drbd-utils$/],
  ['only the wrapper, on RHEL', { ...wrapper, 'etc/redhat-release': '' }, /^the agent .*install\.md/],
])('what Pacemaker lacks with %s', (_, files, expected) => {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-agent-'));
  for (const folder of [AGENTS, 'etc']) fs.mkdirSync(`${root}/${folder}`, { recursive: true });
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(`${root}/${name}`, text);
  const missing = missingAgent(root);
  fs.rmSync(root, { recursive: true });
  expect(missing.join()).toMatch(expected);
});

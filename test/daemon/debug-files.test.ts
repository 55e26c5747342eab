/** What tests of DRBD itself look into follows the resources, and cannot do the daemon any harm. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { DebugFiles } from '../../src/daemon/module-files/debug-files';
import { type createHost } from '../../src/engine/create-host';
import { until } from '../until';

test('a file for each resource, gone with it; a folder that cannot be written to ends that, and nothing else', async () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-debug-'));
  const resource = { name: 'r0', connections: [{ name: 'beta', agreedProtocol: 123 }], twopc: {} };
  const resources = new Map([['r0', resource]]) as unknown as ReturnType<typeof createHost>['resources'];
  const lines: string[] = [];
  new DebugFiles(folder, { resources }, { write: (_, line) => void lines.push(line) });
  const text = (file: string): string => {
    const full = path.join(folder, 'resources/r0', file);
    return fs.existsSync(full) ? fs.readFileSync(full, 'utf8') : '';
  };
  await until('the debug files', () => text('connections/beta/debug') === 'agreed_pro_version: 123\n');
  expect(text('state_twopc')).toBe('No state change\n');
  Object.assign(resource.twopc, { local: { preparing: true, tid: 7 } });
  await until('the debug files', () => text('state_twopc') === 'Executing tid: 7\n');
  resources.clear();
  await until('the debug files', () => !fs.existsSync(path.join(folder, 'resources/r0')));
  fs.rmSync(folder, { recursive: true });
  fs.writeFileSync(folder, 'no folder');
  (resources as Map<string, unknown>).set('r0', resource);
  await until('the debug files', () => lines.length > 0);
  expect(lines).toEqual([expect.stringContaining(`${folder} is no longer updated: `)]);
  fs.rmSync(folder);
});

import { join } from 'node:path';
import { runBundled } from './run-bundled';

const run = (...more: readonly string[]): string =>
  runBundled(join(__dirname, '../../src/simulation/main.ts'), [
    '--seed',
    '4',
    '--hosts',
    '2',
    '--workload',
    'basic',
    ...more,
  ]);
const hashOf = (text: string): string | undefined => /^trace ([0-9a-f]{16}),/m.exec(text)?.[1];

test('a trace shows packets and a watched block, and is of the same run', () => {
  const plain = run('--trace');
  const sector = /^ +P_DATA v0 sector=(\d+)/m.exec(plain)?.[1];
  expect(sector).toBeDefined();
  const watched = run('--trace', '--watch', `${Number(sector) >> 3}`);
  expect(/^ +[\d.]+ = node[01] (Primary|Secondary) UpToDate \| .*write \d+/m.test(watched)).toBe(true);
  expect(hashOf(plain)).toBeDefined();
  expect(new Set([plain, watched, run()].map(hashOf)).size).toBe(1);
});

import { join } from 'node:path';
import { runBundled } from './run-bundled';

const simulateAsItIs = (...args: string[]): string =>
  runBundled(join(__dirname, '../../src/simulation/main.ts'), args);
const simulate = (...args: string[]): string => simulateAsItIs('--hosts', '2', ...args);

const failuresIn = (printed: string): string[] =>
  printed.split('\n').filter((line) => line.includes('FAILED'));
const lastLine = (printed: string): string | undefined => printed.trimEnd().split('\n').at(-1);

test('two nodes survive 200 random histories', () => {
  const printed = simulate('--from', '1', '--seeds', '200', '--workload', 'basic');
  expect(failuresIn(printed)).toEqual([]);
  expect(lastLine(printed)).toBe('200 passed, 0 failed');
});

test('the same seed is the same history to the bit', () => {
  const hashOf = (printed: string): string | undefined => /^trace ([0-9a-f]{16})/m.exec(printed)?.[1];
  const first = hashOf(simulate('--seed', '7', '--steps', '200'));
  expect(first).toBeDefined();
  expect(hashOf(simulate('--seed', '7', '--steps', '200'))).toBe(first);
  expect(hashOf(simulate('--seed', '8', '--steps', '200'))).not.toBe(first);
});

test('two nodes survive 50 histories with failing disks and rare commands', () => {
  const printed = simulate('--from', '1', '--seeds', '50', '--workload', 'full');
  expect(failuresIn(printed)).toEqual([]);
  expect(lastLine(printed)).toBe('50 passed, 0 failed');
});

test('two nodes with disks of terabytes survive 3 histories', () => {
  const printed = simulate('--from', '1', '--seeds', '3', '--workload', 'large');
  expect(failuresIn(printed)).toEqual([]);
  expect(lastLine(printed)).toBe('3 passed, 0 failed');
});

test('two nodes with quorum survive 40 histories of operators who rely on it', () => {
  const printed = simulate('--from', '1', '--seeds', '40', '--workload', 'quorum');
  expect(failuresIn(printed)).toEqual([]);
  expect(lastLine(printed)).toBe('40 passed, 0 failed');
  for (const name of ['primary: code -25', 'write: acknowledged', 'resource-options: done', 'write: errno 5'])
    expect(printed).toMatch(new RegExp(`^${name} +[1-9]`, 'm'));
});

test('two nodes survive 30 histories of disks that grow', () => {
  const printed = simulate('--from', '1', '--seeds', '30', '--workload', 'grow');
  expect(failuresIn(printed)).toEqual([]);
  expect(lastLine(printed)).toBe('30 passed, 0 failed');
  for (const name of ['resize: done', 'meta-data moved'])
    expect(printed).toMatch(new RegExp(`^${name} +[1-9]`, 'm'));
});

test('without a number of hosts there are two to five, and a histogram comes before the closing line', () => {
  const lines = simulateAsItIs('--from', '1', '--seeds', '8', '--workload', 'basic').trimEnd().split('\n');
  const counts = lines.slice(0, -2).map((line) => line.replace(/ +[0-9]+$/, ''));
  expect(counts).toEqual(expect.arrayContaining(['hosts: 2', 'step: power-off', 'write: acknowledged']));
  expect(counts.filter((name) => name.startsWith('hosts: ')).length).toBeGreaterThan(1);
  expect(lines.at(-1)).toBe('8 passed, 0 failed');
});

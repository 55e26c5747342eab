import { join } from 'node:path';
import { isRelease } from '../depth';
import { runBundled } from './run-bundled';
import { type ToyVerdict } from './check-toys';
import { toyBugs } from './toy-mirror';

function check(bug: string, seeds: number, mode = ''): ToyVerdict {
  return JSON.parse(runBundled(join(__dirname, 'check-toys.ts'), [bug, String(seeds), mode]));
}

test('a simple mirror without bugs passes, and everything was tried', () => {
  const { failed, steps } = check('none', 60);
  expect(failed).toBeUndefined();
  for (const name of ['power-off', 'unplug', 'hold', 'reset', 'primary', 'secondary', 'up']) {
    expect(steps[`step: ${name}`]).toBeGreaterThan(20);
  }
  expect(steps['write: acknowledged']).toBeGreaterThan(3000);
});

/** They need a rare history, which takes hundreds of seeds. */
const FOR_RELEASE = ['two-primaries', 'target-stays-consistent'];
const bugs = toyBugs.filter((bug) => bug !== 'none' && (isRelease || !FOR_RELEASE.includes(bug)));

test.each(bugs)('the checker finds: %s', (bug) => {
  expect(check(bug, 1500).failed).toBeDefined();
});

test('a failing run shrinks to a few steps', () => {
  const { shrunk } = check('ack-before-disk', 10, 'shrink');
  expect(shrunk).toBeGreaterThan(0);
  expect(shrunk).toBeLessThan(30);
});

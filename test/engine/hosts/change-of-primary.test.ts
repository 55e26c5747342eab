/** What nodes with older data have to learn when another node becomes Primary. */
import { findingOn } from '../../simulation/on-layout';

const failureOf = (layout: string, ...steps: string[]): string | undefined => findingOn(layout, ...steps);

test('a resync ends although its source notices the loss of the former Primary only after the next promotion', () => {
  const steps = 'detach a; power-off a; attach a; up a,; unplug b c';
  expect(failureOf('two-disks-client-io-error', steps, 'expect a disk UpToDate')).toBeUndefined();
});

test.each([
  ['two-disks-client', 'cut a b; cut a c; stop-service; heal a c; start-service'],
  ['two-disks-client-io-error', 'cut a b; cut a c; stop-service; heal a c; start-service'],
  ['two-disks-client-io-error', 'isolate a; heal a c,; kill b; up b'],
])('an Outdated disk votes for a promoted diskless node, also after its reload (%s: %s)', (layout, steps) => {
  expect(
    failureOf(layout, steps, 'expect a disk Outdated', 'reload c', 'expect c role Primary'),
  ).toBeUndefined();
});

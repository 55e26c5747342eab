import fs from 'node:fs';
import path from 'node:path';
import v8 from 'node:v8';
import { dataFlows, optimiseEarlyOnceDataFlows, stateChanges } from '../../src/daemon/process/optimise-early';

test("Node 20 optimises early from the first data on, and ends under the launcher's flag", () => {
  const setFlags = jest.spyOn(v8, 'setFlagsFromString').mockImplementation(() => undefined);
  const onExit = jest.spyOn(process, 'prependListener').mockImplementation(() => process);
  dataFlows();
  expect(setFlags).not.toHaveBeenCalled();

  optimiseEarlyOnceDataFlows();
  dataFlows();
  dataFlows();
  for (const [, listener] of onExit.mock.calls) Reflect.apply(listener, process, []);
  const launcher = fs.readFileSync(path.join(__dirname, '../../bin/drbdd'), 'utf8');
  const flags = ['--interrupt-budget=20000', /--interrupt-budget=\d+/.exec(launcher)?.[0]];
  expect(setFlags.mock.calls.flat()).toEqual(process.version.startsWith('v20.') ? flags : []);
  jest.restoreAllMocks();
});

test('it optimises late while many resources change their states, whatever data flow', () => {
  jest.useFakeTimers();
  const setFlags = jest.spyOn(v8, 'setFlagsFromString').mockImplementation(() => undefined);
  jest.spyOn(process, 'prependListener').mockImplementation(() => process);
  optimiseEarlyOnceDataFlows();
  const budgets = [50, 1000, 1000, 0, 0].map((events) => {
    for (let count = 0; count < events; count++) stateChanges();
    dataFlows();
    jest.advanceTimersByTime(1000);
    return setFlags.mock.lastCall?.[0].split('=')[1];
  });
  const expected = ['20000', '600000', '600000', '600000', '20000'];
  expect(budgets).toEqual(
    expected.map((budget) => (process.version.startsWith('v20.') ? budget : undefined)),
  );
  jest.useRealTimers().restoreAllMocks();
});

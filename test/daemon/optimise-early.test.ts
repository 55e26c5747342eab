import fs from 'node:fs';
import path from 'node:path';
import v8 from 'node:v8';
import { dataFlows, optimiseEarlyOnceDataFlows } from '../../src/daemon/process/optimise-early';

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

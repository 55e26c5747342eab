/** root's daemon runs the resources, and a user who has none asks: `why` does not take that for "not up". */
import fs from 'node:fs';
import { runWhy, type WhyRequest } from '../../src/drbdadm/why/why-command';

beforeAll(() => {
  const { existsSync } = fs;
  jest.spyOn(fs, 'existsSync').mockImplementation((file) => file === '/run/udrbd' || existsSync(file));
  jest.spyOn(process, 'geteuid').mockReturnValue(65534);
});
afterAll(() => {
  jest.restoreAllMocks();
});
jest.mock('../../src/control/channel/client', () => {
  const { ControlError } = jest.requireActual<typeof import('../../src/control/channel/control-error')>(
    '../../src/control/channel/control-error',
  );
  return { connectToDaemon: () => Promise.reject(new ControlError('no-daemon', 'no daemon')) };
});

test.each<[string, Partial<WhyRequest>, number, 'stdout' | 'stderr']>([
  ['why r0', {}, 0, 'stdout'],
  ['why', { names: [] }, 0, 'stdout'],
  ['why --check r0', { isCheck: true }, 3, 'stdout'],
  ['why --json r0', { isJson: true }, 1, 'stderr'],
  ['why --cluster r0', { source: 'cluster' }, 1, 'stderr'],
  ['why --state r0, as over ssh,', { source: 'state' }, 1, 'stderr'],
])('%s points to sudo', async (_, flags, exit, stream) => {
  const printed = { stdout: '', stderr: '' };
  const wishes = { gone: [], keep: undefined };
  const code = await runWhy(
    { source: 'host', names: ['r0'], wishes, isJson: false, isCheck: false, ...flags },
    {
      host: { name: 'alpha', env: {} },
      labHosts: [],
      columns: undefined,
      stdout: (text) => void (printed.stdout += text),
      stderr: (text) => void (printed.stderr += text),
    },
  );
  expect(code).toBe(exit);
  expect(printed).toEqual({ stdout: '', stderr: '', [stream]: expect.stringContaining('sudo') });
});

/** With the daemon's settings, an exception stops the resource in which it was thrown, and no other. */
import { isSuccess } from '../../../src/contract/codes';
import { ConnectionState } from '../../../src/contract/states';
import { type TestHost, twoInSync } from './two-hosts';

const defect = (): never => {
  throw new Error('a planted defect');
};
const write = (host: TestHost): void => {
  const opener = host.open(true);
  host.machine.input(() => opener.write(0, new Uint8Array(4096), false, { onIoDone: () => undefined }));
};
const r0 = (host: TestHost) => host.engine.resources.get('r0');
const breakOnce = (object: object | undefined, method: string): void =>
  void jest.spyOn(object as Record<string, () => void>, method).mockImplementationOnce(defect);

const places: Record<string, (a: TestHost, b: TestHost) => TestHost> = {
  'a task': (a) => (a.machine.input(() => r0(a)?.soon(defect)), a),
  'a timer': (a) => (a.machine.input(() => r0(a)?.after(10, defect)), a),
  'a write of the application': (a) => (breakOnce(r0(a)?.devices[0]?.io.intervals, 'insert'), write(a), a),
  "a peer's packet": (a, b) => (breakOnce(r0(b)?.devices[0]?.io.intervals, 'insert'), write(a), b),
  "a disk's completion": (a, b) => (breakOnce(r0(b)?.devices[0]?.io.intervals, 'remove'), write(a), b),
  'a command, which is answered': (a) => {
    const flags = { assumePeerHasSpace: false, assumeClean: false };
    const reply = a.request({ command: 'resize', minor: 0, size: -16384, ...flags });
    expect(isSuccess(reply.code)).toBe(false);
    expect(reply.infoTexts.join()).toContain('A defect of udrbd has stopped this resource');
    return a;
  },
};

test.each(Object.entries(places))('in %s', (_, plant) => {
  const { world, a, b } = twoInSync();
  for (const host of [a, b]) {
    Object.assign(host.engine.settings, { onViolation: 'isolate' });
    host.must({ command: 'new-resource', resource: 'r1', nodeId: 0, options: {} });
  }
  const host = plant(a, b);
  world.run(5000);
  expect(r0(host)?.violation).toContain('no exception is thrown');
  expect(r0(host)?.isSuspended).toBe(true);
  expect(r0(host)?.connections[0]?.now.cstate).toBeLessThanOrEqual(ConnectionState.Disconnecting);
  expect(host.kernelLog()).toMatch(/alert drbd r0: \w*Error: .*\n +at /);
  expect(host.engine.resources.get('r1')?.isSuspended).toBe(false);
  host.must({ command: 'down', resource: 'r1' });
});

/** The daemon's memory of what happened: what it keeps, and that it stays small. */
import { Journal } from '../../src/host-files/journal';

test('changes, complaints and requests are kept by resource, and what only fills the log is not', () => {
  let now = 1000;
  const journal = new Journal(() => ++now);
  journal.addLine(
    'info',
    'drbd r0 beta: conn( Connecting -> Connected ) peer( Unknown -> Secondary ) [connected]',
    { kind: 'change', changes: [{ what: 'conn', from: 'Connecting', to: 'Connected' }], cause: 'connected' },
  );
  journal.addLine('info', 'drbd r0/0 drbd5 beta: self 0000000000000004:0000000000000000 bits:16374 flags:24');
  journal.addLine('debug', 'drbd r0/0 drbd5: disk( Diskless -> Attaching )');
  journal.addLine('alert', 'drbd r0/0 drbd5 beta: Split-Brain detected but unresolved, dropping connection!');
  journal.addLine('warning', 'drbdd makes no block devices');
  journal.addLine('info', 'drbd r1: role( Secondary -> Primary ) [primary]', {
    kind: 'change',
    changes: [],
    cause: 'primary',
  });
  journal.addRequest(
    { command: 'new-path', resource: 'r0', peerNodeId: 1, ...paths },
    { code: 101, infoTexts: [] },
    2000,
  );
  journal.addRequest(
    { command: 'detach', minor: 5, force: false, diskless: false },
    { code: 101, infoTexts: ['x'] },
    1002,
  );
  expect(journal.of('r0', [5])).toEqual([
    expect.objectContaining({ at: 1001, kind: 'line', peer: 'beta', isComplaint: false }),
    expect.objectContaining({ at: 1002, kind: 'line', volume: 0, peer: 'beta', isComplaint: true }),
    { at: 1002, times: 1, kind: 'request', command: 'detach', minor: 5, code: 101, infoTexts: [] },
  ]);
});
const address = { family: 'ipv4', host: '127.0.0.1', port: 1 } as const;
const paths = { local: address, remote: address };

test('what comes again and again is counted; the oldest go, sooner where there are many resources', () => {
  const journal = new Journal();
  const flap = (name: string): void => {
    journal.addLine('error', `drbd ${name} beta: Authentication of peer failed`);
    journal.addLine('info', `drbd ${name} beta: conn( Connecting -> Unconnected )`, {
      kind: 'change',
      changes: [],
      cause: '',
    });
  };
  journal.addLine('alert', 'drbd r0 beta: first');
  for (let round = 0; round < 1000; round++) flap('r0');
  expect(journal.of('r0', []).map(({ times }) => times)).toEqual([1, 1000, 1000]);
  for (let line = 0; line < 1000; line++) journal.addLine('error', `drbd r0 beta: ${line}`);
  expect(journal.of('r0', [])).toHaveLength(200);
  for (let resource = 0; resource < 1000; resource++) journal.addLine('error', `drbd x${resource} beta: one`);
  journal.addLine('error', 'drbd r0 beta: last');
  expect(journal.of('r0', [])).toHaveLength(20);
});

test('a refused state change is kept as a refusal, and not as the change that was asked for', () => {
  const journal = new Journal();
  journal.addLine('error', 'drbd r0: State change failed: Device is diskless (-11)');
  journal.addLine('info', 'drbd r0/0 drbd0: Failed: disk( Diskless -> Outdated ) [outdate]');
  expect(journal.of('r0', [0])).toMatchObject([{ text: 'State change failed: Device is diskless (-11)' }]);
});

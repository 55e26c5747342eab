/** A link breaks in the middle of a change, under a writer. DRBD 9.3.4 and 9.3.5 fixed hangs and lost writes at such moments. */
import { type ControlRequest } from '../../../src/contract/requests';
import { sample } from '../../depth';
import { DISK, grow, resizeTo, sizeOf } from './grown-disks';
import { QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

/** Events of the simulator between the start of the change and the break. */
const MOMENTS = sample([0, 2, 5, 9, 14, 20, 30, 45, 70, 110], 4);
const to = ({ nodeId }: TestHost) => ({ resource: 'r0', peerNodeId: nodeId });

class Scenario extends QuorumCluster {
  unanswered = 0;

  send(host: TestHost, request: ControlRequest, next?: () => void): void {
    this.unanswered++;
    const answered = (): void => {
      this.unanswered--;
      this.world.later(0, () => next?.());
    };
    host.machine.input(() => host.sendOnly(request, answered));
  }
  reset(one: TestHost, two: TestHost): void {
    this.world.network.resetStreams(one.address, two.address);
  }
  /** The Primary writes without its link to bravo, until bravo logs `text` on its way back. */
  returnUntil(text: string): void {
    const [a, b] = this.named;
    this.reset(a, b);
    this.beginWrite(a, 2, this.world.now() % 256);
    this.untilLogged(b, text);
  }
}

const CHANGES: Record<string, (scenario: Scenario, a: TestHost, b: TestHost) => void> = {
  'a write': () => undefined,
  'a handshake': (scenario) => scenario.returnUntil('drbd_sync_handshake'),
  'a resize': (scenario, a) => {
    grow(scenario.hosts, 65536);
    scenario.send(a, resizeTo());
  },
  'the exchange of new sizes': (scenario) => {
    grow(scenario.hosts, 65536);
    scenario.returnUntil('Handshake to peer');
  },
  'a disconnect': (scenario, a, b) => {
    const connect = { command: 'connect', ...to(a), tentative: false, discardMyData: false } as const;
    scenario.send(b, { command: 'disconnect', ...to(a), force: false }, () => scenario.send(b, connect));
  },
};

function breakAtEachMoment(scenario: Scenario, begin: () => void): void {
  const [a, b] = scenario.named;
  scenario.promote(a);
  for (const moment of MOMENTS) {
    begin();
    const before = scenario.beginWrite(a, 0, moment + 1);
    for (let step = 0; step < moment; step++) scenario.world.step();
    const last = scenario.beginWrite(a, 1, moment + 2);
    scenario.reset(a, b);
    for (const write of [before, last]) scenario.expectDone(write);
    scenario.until(() => scenario.unanswered === 0);
    scenario.expectHealthy(moment + 1, moment + 2);
    expect(sizeOf(b)).toBe(sizeOf(a));
  }
  expect(scenario.hosts.flatMap(({ peerFaults }) => peerFaults)).toEqual([]);
}

describe.each([
  ['freezes I/O', 2],
  ['leaves quorum', 3],
])('a break that %s', (_, disks) => {
  test.each(Object.entries(CHANGES))('during %s', (_name, change) => {
    const scenario = new Scenario({ disks });
    const [a, b] = scenario.named;
    breakAtEachMoment(scenario, () => change(scenario, a, b));
  });
});

test.each(['Began resync', 'Resync done'])('a break after "%s", beside a third disk', (text) => {
  const scenario = new Scenario({ disks: 3 });
  breakAtEachMoment(scenario, () => scenario.returnUntil(text));
});

test('a break while the other Primary is demoted', () => {
  const scenario = new Scenario({ disks: 2, net: { 'allow-two-primaries': true } });
  const [, b] = scenario.named;
  breakAtEachMoment(scenario, () => {
    b.primary();
    scenario.send(b, { command: 'secondary', resource: 'r0', force: false });
  });
});

test('a break with load-balance-paths, also within a payload', () => {
  const scenario = new Scenario({ disks: 2, net: { 'load-balance-paths': true } });
  const [a, b] = scenario.named;
  const large = new Uint8Array(1 << 19).fill(9);
  breakAtEachMoment(scenario, () =>
    a.machine.input(() => scenario.openerOf(a).write(1 << 20, large, false, { onIoDone: () => undefined })),
  );
  expect(b.machine.medium(DISK).readNow(1 << 20, large.length)).toEqual(large);
});

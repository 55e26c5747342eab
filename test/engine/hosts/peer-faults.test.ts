/** A packet that breaks the protocol is one typed event, and ends the connection (engine.md 5.1 ProtocolError). */
import { type Packet } from '../../../src/wire/packets';
import { type PeerLink } from '../../../src/engine/model/peer-link';
import { NO_VOLUME } from '../../../src/wire/features';
import { type TestHost, twoInSync } from './two-hosts';

const linkOf = (host: TestHost, peer: number): PeerLink => {
  const link = host.engine.resources.get('r0')?.connectionTo(peer)?.link;
  if (link === undefined) throw new Error('no link');
  return link;
};
const id = { volume: 0, sector: 8, size: 4096, idHigh: 7, idLow: 7 };
const prepare = {
  type: 'P_TWOPC_PREPARE',
  volume: NO_VOLUME,
  tid: 5,
  flags: 0,
  nodesToReach: 0n,
  mask: 0,
  value: 0,
} as const;
const wrong: readonly (readonly [what: string, packet: Packet, stream: 'data' | 'control', fault: string])[] =
  [
    [
      'an acknowledgement of a write that was not sent',
      { type: 'P_WRITE_ACK', ...id, sequence: 1 },
      'control',
      'unknown-request: failed to find request 0x7, sector 8s',
    ],
    [
      'an acknowledgement of a resync that does not run',
      { type: 'P_RS_WRITE_ACK', ...id, sequence: 1 },
      'control',
      'unknown-request: Unexpected resync reply at 8+8',
    ],
    [
      'a barrier ack without an epoch',
      { type: 'P_BARRIER_ACK', volume: NO_VOLUME, barrier: 77, setSize: 1 },
      'control',
      'wrong-confirmation: BAD! BarrierAck #77 received, but no epoch in tl!?',
    ],
    [
      'a peer ack of nothing',
      { type: 'P_PEER_ACK', volume: NO_VOLUME, mask: 3n, dagtag: 99 },
      'control',
      'wrong-confirmation: peer request with dagtag 99 not found',
    ],
    [
      'a two-phase commit of a node that cannot exist',
      { ...prepare, initiatorNodeId: 40, targetNodeId: -1 },
      'data',
      'malformed: Invalid node id in a two-phase commit: 40->-1',
    ],
    [
      'a two-phase commit for such a node',
      { ...prepare, initiatorNodeId: 0, targetNodeId: -5 },
      'data',
      'malformed: Invalid node id in a two-phase commit: 0->-5',
    ],
    [
      'a request beyond the end',
      { type: 'P_RS_DATA_REQUEST', ...id, sector: 1_000_000 },
      'data',
      'bad-range: peer request: sector: 1000000s, size: 4096',
    ],
  ];
test.each(wrong)('%s', (_what, packet, stream, fault) => {
  const { world, a, b } = twoInSync();
  a.machine.input(() => {
    if (stream === 'data') linkOf(a, 1).sendData(packet);
    else linkOf(a, 1).sendControl(packet);
  });
  world.run(50);
  expect(b.peerFaults).toEqual([fault]);
  expect(b.kernelLog()).toContain(fault.replace(/^[a-z-]+: /, ''));
  expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 30_000)).toBe(true);
});

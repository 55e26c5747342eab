/**
 * A kernel module that attaches asks its peers to commit that before it does so itself, and takes no notice of an answer that
 * arrives in between: it gets one when it has said itself that it negotiates.
 */
// Differences from the kernel module that are tested here:
// - Sending UUIDs and state to a peer that attaches. udrbd: when the peer reports Negotiating. Kernel module: when the
//   attach commits; a kernel that has not yet committed misses them, and its `attach` waits forever (seen with 9.3.3).
import { type PeerLink } from '../../../src/engine/model/peer-link';
import { INDEX_INTERNAL } from '../../../src/metadata/layout';
import { applyActivityLog } from '../../../src/simulation/metadata-tool';
import { type Packet } from '../../../src/wire/packets';
import { placeOf } from './grown-disks';
import { type TestHost, twoInSync } from './two-hosts';

const linkOf = (host: TestHost, peer: TestHost): PeerLink => {
  const link = host.engine.resources.get('r0')?.connectionTo(peer.nodeId)?.link;
  if (link === undefined) throw new Error('no link');
  return link;
};

test.each([
  ['has written meanwhile', true],
  ['has not', false],
])('who attaches hears of our disk when it has told of its own: the peer %s', (_, writes) => {
  const { world, a, b } = twoInSync();
  const opener = a.open(true);
  b.must({ command: 'detach', minor: 0, force: false, diskless: false });
  if (writes) expect(a.write(opener, 4096, new Uint8Array(4096).fill(7))).toBe(0);
  world.run(1000);
  applyActivityLog(placeOf(b));

  const toA = linkOf(b, a);
  const send = toA.sendData.bind(toA);
  const late: Packet[] = [];
  let committed = false;
  const slow = jest.spyOn(toA, 'sendData').mockImplementation((packet) => {
    if (committed) late.push(packet);
    else send(packet);
    committed ||= packet.type === 'P_TWOPC_COMMIT';
  });
  const answers = jest.spyOn(linkOf(a, b), 'sendData');
  const disk = { backingDevice: '/dev/sda', metaDevice: '/dev/sda', metaIndex: INDEX_INTERNAL };
  b.machine.input(() => b.sendOnly({ command: 'attach', minor: 0, ...disk, options: {} }, () => undefined));
  world.run(2000);
  expect(late.map(({ type }) => type)).toEqual(['P_SIZES', 'P_POSITION', 'P_UUIDS110', 'P_STATE']);
  expect(answers.mock.calls.map(([{ type }]) => type)).toEqual([]);

  slow.mockRestore();
  b.machine.input(() => late.forEach((packet) => toA.sendData(packet)));
  expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 30_000)).toBe(true);
  expect(answers.mock.calls.map(([{ type }]) => type).slice(0, 2)).toEqual(['P_UUIDS110', 'P_STATE']);
  opener.close();
  world.run(5000);
  expect(Buffer.from(b.contents()).equals(Buffer.from(a.contents()))).toBe(true);
});

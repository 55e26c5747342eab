/** Protocol A answers a write before the peer has it, but not faster than the link takes it. */
import { peerOf } from './inside';
import { twoInSync } from './two-hosts';

const MIB = 1 << 20;
const bytes = new Uint8Array(MIB).fill(7);

test('a writer that is faster than the link waits for the send buffer', () => {
  const { world, a, b } = twoInSync(1, { protocol: 'A' });
  const file = a.open(true);
  world.network.link(a.address, b.address).latency = 20;
  for (let i = 0; i < 16; i++) {
    expect(a.write(file, i * MIB, bytes)).toBe(0);
    expect(peerOf(a, b).connection.link.queuedDataBytes).toBeLessThan(6 * MIB);
  }
  world.run(20_000);
  expect(Buffer.compare(a.contents(), b.contents())).toBe(0);
  expect(a.kernelLog()).not.toContain('Connected ->');
});

test('it goes on when the peer is lost', () => {
  const { world, a, b } = twoInSync(1, { protocol: 'A' });
  const file = a.open(true);
  a.write(file, 0, bytes);
  world.network.blackhole(a.address, b.address);
  for (let i = 0; i < 8; i++) expect(a.write(file, 0, bytes)).toBe(0);
  expect(a.inSyncWith(b)).toBe(false);
});

test.each(['A', 'B'] as const)(
  'protocol %s: a peer whose disk is slow holds max-buffers, and then pushes back',
  (protocol) => {
    const { world, a, b } = twoInSync(1, { protocol, 'max-buffers': 256 });
    const file = a.open(true);
    b.machine.faults('/dev/sda').slowest = 80;
    for (let i = 0; i < 32; i++) {
      expect(a.write(file, (i % 16) * MIB, bytes.with(0, i))).toBe(0);
      expect(peerOf(b, a).io.unacked).toBeLessThan(4);
      expect(peerOf(a, b).connection.link.queuedDataBytes).toBeLessThan(6 * MIB);
    }
    world.run(20_000);
    expect(Buffer.compare(a.contents(), b.contents())).toBe(0);
    expect(a.kernelLog()).not.toContain('Connected ->');
  },
);

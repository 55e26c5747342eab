/** Requests that the kernel module lets succeed, although they destroy data or have not done their job. */
import { isSuccess } from '../../../src/contract/codes';
import { type ControlReply } from '../../../src/contract/requests';
import { INDEX_INTERNAL } from '../../../src/metadata/layout';
import { DISK, twoInSync } from './two-hosts';

const MiB = 1 << 20;
const resize = (bytes: number) =>
  ({ command: 'resize', minor: 0, size: bytes / 512, assumePeerHasSpace: false, assumeClean: true }) as const;
const said = ({ code, infoTexts }: ControlReply): string =>
  `${isSuccess(code) ? 'ok' : 'failed'}: ${infoTexts.join()}`;

/** Each reaches to 8 MiB. */
const HEADS: Record<string, (head: Buffer) => unknown> = {
  'ext file system': (head) => [head.writeUInt16LE(0xef53, 0x438), head.writeUInt32LE(8192, 0x404)],
  'XFS file system': (head) => [
    head.write('XFSB'),
    head.writeUInt32BE(4096, 4),
    head.writeBigUInt64BE(2048n, 8),
  ],
  'LVM physical volume': (head) => [
    head.write('LABELONE', 512),
    head.writeUInt32LE(32, 532),
    head.writeUInt32LE(8 * MiB, 576),
  ],
  'partition table (DOS)': (head) => [
    head.writeUInt16BE(0x55aa, 510),
    head.writeUInt8(0x83, 450),
    head.writeUInt32LE(2048, 454),
    head.writeUInt32LE(14336, 458),
  ],
  'partition table (GPT)': (head) => [
    head.write('EFI PART', 512),
    [head.writeUInt32LE(2, 584), head.writeUInt32LE(128, 592), head.writeUInt32LE(128, 596)],
    head.writeUInt32LE(16384 - 34, 1024 + 128 + 40),
  ],
};

test.each(Object.keys(HEADS))('a device shrinks to the end of its %s, and no further', (name) => {
  const { a, b } = twoInSync();
  const head = Buffer.alloc(4096);
  HEADS[name]?.(head);
  a.write(a.open(true), 0, head);
  for (const host of [a, b])
    expect(said(host.request(resize(8 * MiB - 4096)))).toMatch(
      `failed: A size of 8188 KB (8188 KB) would cut off the ${name.replace(/ \(.*/, '')}`,
    );
  a.must(resize(8 * MiB));
});

test('a node that has missed the shrinking of the file system and of the device can follow', () => {
  const { world, a, b } = twoInSync();
  const [head, opener] = [Buffer.alloc(4096), a.open(true)];
  HEADS['ext file system']?.(head);
  a.write(opener, 0, head);
  b.must({ command: 'disconnect', resource: 'r0', peerNodeId: 0, force: false });
  head.writeUInt32LE(4096, 0x404);
  a.write(opener, 0, head);
  a.must(resize(4 * MiB));
  expect(said(b.request(resize(4 * MiB)))).toMatch('would cut off');
  for (const [host, peerNodeId] of [
    [a, 1],
    [b, 0],
  ] as const)
    host.request({ command: 'connect', resource: 'r0', peerNodeId, tentative: false, discardMyData: false });
  world.run(15_000);
  b.must(resize(4 * MiB));
});

test('a resize fails unless the device gets the size', () => {
  const { a, b } = twoInSync();
  a.must(resize(4 * MiB));
  b.must({ command: 'down', resource: 'r0' });
  expect(said(a.request(resize(8 * MiB)))).toMatch(/^failed: The size is 4096 KB.*, not 8192 KB/);
});

test('a promotion that waits fails when the resource is taken down', () => {
  const { world, b } = twoInSync();
  let reply: ControlReply | undefined;
  b.sendOnly({ command: 'primary', resource: 'r0', force: false }, (given) => (reply = given));
  world.run(100);
  expect(reply).toBeUndefined();
  b.must({ command: 'down', resource: 'r0' });
  world.run(60_000);
  expect(reply && said(reply)).toMatch(/^failed: The resource was taken down/);
});

test('forget-peer says so if it knows no such peer', () => {
  const { a } = twoInSync();
  a.must({ command: 'del-peer', resource: 'r0', peerNodeId: 1, force: false });
  const forget = (): string => said(a.request({ command: 'forget-peer', resource: 'r0', peerNodeId: 1 }));
  expect([forget(), forget()]).toEqual(['ok: ', expect.stringContaining('Nothing was forgotten')]);
});

test('attach --discard-my-data is refused without a peer', () => {
  const { b } = twoInSync();
  b.must({ command: 'disconnect', resource: 'r0', peerNodeId: 0, force: false });
  b.must({ command: 'detach', minor: 0, force: false, diskless: false });
  const disk = { backingDevice: DISK, metaDevice: DISK, metaIndex: INDEX_INTERNAL };
  expect(said(b.request({ command: 'attach', minor: 0, ...disk, options: {}, discardMyData: true }))).toMatch(
    /^failed: .*needs a connected peer/,
  );
});

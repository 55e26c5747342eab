import { mountsBelow, parseMounts, readMounts } from '../../src/system/mount-table';

const TABLE =
  '30 20 0:50 / /run/udrbd/block/minor-1 rw,relatime shared:7 master:1 - fuse udrbd rw\n' +
  '31 20 7:3 /sub /my\\040run/block/a\u00a0b\\134040 rw - ext4 /dev/my\\011disk ro,stripe=4\n' +
  '32 20 0:52 / /run/udrbd/blocks rw - tmpfs  rw\n';

test('fields are found after any optional ones, with escapes and without a source', () => {
  expect(parseMounts(TABLE)).toMatchObject([
    { id: 30, device: '0:50', type: 'fuse', source: 'udrbd' },
    { point: '/my run/block/a\u00a0b\\040', source: '/dev/my\tdisk', options: ['ro', 'stripe=4'] },
    { type: 'tmpfs', source: '', options: ['rw'] },
  ]);
});

test('mount points are found by their directory, also with blanks', () => {
  expect(mountsBelow('/run/udrbd/block', parseMounts(TABLE))).toEqual(['/run/udrbd/block/minor-1']);
  expect(mountsBelow('/my run/block', parseMounts(TABLE))).toHaveLength(1);
});

test("this machine's table has /proc", () => {
  expect(readMounts()).toContainEqual(expect.objectContaining({ point: '/proc', type: 'proc' }));
});

import { blockIoctl, ioctlNumber, processorNamed } from '../../src/system/processor';

// The expected numbers are those of Linux's headers for each processor.
test.each([
  ['x64', 0x125d, 0x1277, 0x80081272, 0x40081271, 0xc0185879],
  ['arm64', 0x125d, 0x1277, 0x80081272, 0x40081271, 0xc0185879],
  ['ppc64', 0x2000125d, 0x20001277, 0x40081272, 0x80081271, 0xc0185879],
])('ioctls on %s: BLKROSET, BLKDISCARD, BLKGETSIZE64, BLKBSZSET and FITRIM', (name, ...expected) => {
  const on = processorNamed(name, 'LE');
  expect([
    blockIoctl('BLKROSET', on),
    blockIoctl('BLKDISCARD', on),
    ioctlNumber('read', 0x12, 114, 8, on),
    ioctlNumber('write', 0x12, 113, 8, on),
    ioctlNumber('read-write', 0x58, 121, 24, on),
  ]).toEqual(expected);
});

test.each([
  ['mipsel', 'LE', 'mipsel'],
  ['s390x', 'BE', 'big-endian s390x'],
  ['ppc64', 'BE', 'big-endian ppc64'],
] as const)('%s (%s) is refused by name', (name, endianness, said) => {
  expect(() => processorNamed(name, endianness)).toThrow(`this processor (${said}). Use a little-endian`);
});

import { isSameHost, plainHost } from '../../src/contract/host-address';

describe('an IPv6 address is the same in every notation', () => {
  test.each([
    ['::1', '0:0:0:0:0:0:0:1'],
    ['::1', '::0001'],
    ['fe80::1%eth0', 'FE80:0::1%eth0'],
    ['2001:db8::a:0:0:1', '2001:0DB8:0:0:a::1'],
    ['::ffff:10.0.0.1', '::FFFF:a00:1'],
  ])('%s', (plain, other) => {
    expect(plainHost(other)).toBe(plain);
    expect(plainHost(plain)).toBe(plain);
    expect(isSameHost(plain, other)).toBe(true);
  });

  test('and a mapped IPv4 address is that host', () => {
    expect(isSameHost('::ffff:10.0.0.1', '10.0.0.1')).toBe(true);
    expect(isSameHost('10.0.0.1', '10.0.0.2')).toBe(false);
    expect(isSameHost('::1', '::2')).toBe(false);
  });

  test('what is no such address stays', () => {
    for (const text of ['10.0.0.1', 'a:b', '']) expect(plainHost(text)).toBe(text);
  });
});

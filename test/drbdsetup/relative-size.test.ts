import { optionValue } from '../../src/drbdsetup/option-arguments';
import { optionById } from '../../src/options/catalogue';

test('a size with a plus is refused, since it would not be added', () => {
  const size = optionById('resize.size');
  expect(optionValue(size, '16M')).toBe(32768);
  expect(() => optionValue(size, '+16M')).toThrow(
    expect.objectContaining({ stderrText: expect.stringContaining('not relative') }),
  );
});

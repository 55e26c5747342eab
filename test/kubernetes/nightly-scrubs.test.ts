import { scrubAll, untilNextNight } from '../../src/kubernetes/pod/nightly-scrubs';

test.each([
  ['2027-01-08T00:30', 0, 0.5],
  ['2027-01-08T01:00', 0, 24],
  ['2027-01-08T13:00', 1, 15],
])('at %s, with a luck of %d, the scrubs begin in %d hours', (now, luck, hours) => {
  expect(untilNextNight(new Date(now), luck)).toBe(hours * 3_600_000);
});

test('a resource with damage does not keep the next one from its scrub', async () => {
  const said: string[] = [];
  const udrbd = async (...words: readonly string[]): Promise<void> => {
    said.push(words.join(' '));
    if (words.includes('one')) throw new Error('exit code 2');
  };
  await scrubAll({ resources: async () => ['one', 'two'], udrbd, say: (text) => void said.push(text) }, 30);
  expect(said).toEqual([
    'scrub --every 30 --repair -- one',
    'The scrub of one: exit code 2',
    'scrub --every 30 --repair -- two',
  ]);
});

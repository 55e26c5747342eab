import { CommitPattern } from '../../../src/daemon/disk/commit-pattern';

/** `w` is a write and `f` a flush; `W` a write that is expected to be flushed. */
function guesses(requests: string): string {
  const pattern = new CommitPattern();
  return requests.replaceAll(/./g, (request) => {
    if (request === 'w') return pattern.onWrite() ? 'W' : 'w';
    pattern.onFlush();
    return 'f';
  });
}

test.each(['wfwfwfwfWfWffWf', 'wfwfwfwfWwwwfwfwf', 'wwfwwfwwfwwfwwfwwf'])(
  'a flush is expected only after several single writes were flushed: %s',
  (expected) => expect(guesses(expected.toLowerCase())).toBe(expected),
);

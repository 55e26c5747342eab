import { ErrorCode } from '../../src/contract/codes';
import { UserSuspensions } from '../../src/daemon/user-suspensions';

/** The state after overlapping suspend-io commands have been answered. */
function after(haveLeft: readonly boolean[], before = {}): { suspUser: boolean; suspFencing: boolean } {
  const info = { suspUser: false, suspFencing: false, ...before };
  const answers: (() => void)[] = [];
  const suspensions = new UserSuspensions(
    jest.fn().mockReturnValue({ name: 'r0', info, devices: [], connections: [] }),
    ({ command }, respond) => {
      info.suspUser = command === 'suspend-io';
      answers.push(() => respond({ code: ErrorCode.NoError, infoTexts: [] }));
    },
  );
  for (const hasLeft of haveLeft)
    suspensions.suspend({ command: 'suspend-io', minor: 0 }, jest.fn(), () => hasLeft);
  for (const answer of answers) answer();
  return info;
}

afterEach(() => jest.useRealTimers());

test.each([
  [[true], false, false],
  [[true, true], false, false],
  [[true], true, true],
  [[true, false], false, true],
  [[false, true], false, true],
])('callers have left: %j, suspended before: %s, afterwards: %s', (haveLeft, suspUser, expected) => {
  expect(after(haveLeft, { suspUser }).suspUser).toBe(expected);
});

test('undoing a suspension waits for fencing', () => {
  jest.useFakeTimers();
  const info = after([true], { suspFencing: true });
  jest.advanceTimersByTime(1000);
  expect(info.suspUser).toBe(true);
  info.suspFencing = false;
  jest.advanceTimersByTime(1000);
  expect(info.suspUser).toBe(false);
});

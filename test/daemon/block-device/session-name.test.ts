import { sessionName } from '../../../src/daemon/block-device/session-name';

test("the name in a machine's first mount namespace is the one that LVM has stored", () => {
  expect(sessionName('/run/udrbd', String(0xf0000001))).toBe('cf9adb44db84c1ee');
});

test('another run directory or another mount namespace has another name', () => {
  const names = [
    sessionName('/run/udrbd', '1'),
    sessionName('/run/udrbd', '2'),
    sessionName('/run/other', '1'),
  ];
  expect(new Set(names).size).toBe(3);
});

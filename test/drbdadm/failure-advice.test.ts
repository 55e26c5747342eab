import { failureAdvice } from '../../src/drbdadm/execution/failure-advice';
import { type BackEndCall, type Tool } from '../../src/drbdadm/planning/plan';

const call = (tool: Tool): BackEndCall => ({
  tool,
  words: [],
  resource: 'r0',
  limit: 'none',
  errors: 'shown',
  environment: {},
});

test.each([
  ['status', 'r0: No such resource\n'],
  ['role', 'r0: Unknown resource\n'],
  ['cstate', 'r0: Failure: (158) Unknown resource\nr0: No such connection\n'],
  ['verify', 'r0: Failure: (158) Unknown resource\nadditional info from kernel:\nunknown resource\n'],
])('%s of a resource that is not up', (_command, complaint) => {
  expect(failureAdvice(call('drbdsetup'), complaint, 10)).toBe(
    "r0 is configured and not up: 'drbdadm up r0' starts it",
  );
});

test('a device that is not up, whether its resource is or not', () => {
  const complaint =
    '40: Failure: (127) Device minor not allocated\nadditional info from kernel:\nunknown minor\n';
  expect(failureAdvice(call('drbdsetup'), complaint, 10)).toBe(
    "this device is configured and not up: 'drbdadm adjust r0' brings it up",
  );
});

test.each([
  ['dstate', 'No valid meta data found\n'],
  ['outdate, which says nothing itself', ''],
])('a disk without meta-data: %s', (_command, complaint) => {
  expect(failureAdvice(call('drbdmeta'), complaint, 255)).toContain("with 'drbdadm create-md r0'");
});

test('a snapshot without meta-data is no reason to run create-md on the live disk', () => {
  const dump = { ...call('drbdmeta'), words: ['-', 'v09', '/dev/vg/snapshot', 'internal', 'cbt-dump'] };
  expect(failureAdvice(dump, 'No valid meta data found\n', 255)).toMatch(/^check the path of the snapshot/);
});

test.each([
  ['Can not drop the bitmap when both sides have a disk', 'with the new file there first'],
  ['Probably this node is marked as intentional diskless on a peer', 'on the other nodes first'],
])('a node loses or gets its disk in the wrong order: %s', (complaint, order) => {
  expect(failureAdvice(call('drbdsetup'), `${complaint}\n`, 10)).toContain(order);
});

test('whatever else went wrong is not explained', () => {
  expect(failureAdvice(call('drbdmeta'), '', 20)).toBeUndefined();
  expect(failureAdvice(call('drbdsetup'), '', 255)).toBeUndefined();
  expect(failureAdvice(call('drbdsetup'), 'r0: State change failed: (-2) Need access\n', 11)).toBeUndefined();
});

import { type Holder } from '../../../src/daemon/block-device/holders';
import { KnownHolders } from '../../../src/daemon/block-device/known-holders';

const OTHER = process.pid + 1;
const mount: Holder = { command: 'mount', pid: OTHER, write: true, nonBlocking: false, mountPoint: '/srv' };

function machine(seenBy: number[]) {
  const state = { seenBy, questions: 0, hasChanged: false };
  const known = new KnownHolders(
    {
      mountedHere: () => {
        state.questions++;
        return Promise.resolve(state.seenBy.includes(process.pid) ? [0] : []);
      },
      areStillThere: (questions) => {
        state.questions += questions.length;
        return Promise.resolve(questions.map(([, { pid }]) => state.seenBy.includes(pid)));
      },
    },
    () => state.hasChanged,
  );
  return { state, gone: () => known.gone([[0, mount]]) };
}

test("a mount in the daemon's namespace is looked for again only when the table has changed", async () => {
  const { state, gone } = machine([process.pid, OTHER]);
  for (let look = 0; look < 3; look++) expect(await gone()).toEqual([]);
  expect(state.questions).toBe(1);
  [state.seenBy, state.hasChanged] = [[], true];
  expect(await gone()).toEqual([mount]);
});

test("the end of a container's mount is noticed although the daemon's table stays as it is", async () => {
  const { state, gone } = machine([OTHER]);
  expect(await gone()).toEqual([]);
  state.seenBy = [];
  expect(await gone()).toEqual([mount]);
});

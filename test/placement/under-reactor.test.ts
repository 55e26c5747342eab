import { Role } from '../../src/contract/states';
import { type Sample, sampleAnswers } from '../status/sample-cluster';

/** Nodes under drbd-reactor. `starting` had begun to start the resource before the move, and wins the next race. */
function cluster(primary: string, starting?: string, isItsUnitActive = true) {
  const state = { primary: primary as string | undefined, masked: new Set<string>() };
  const answers = (): Sample => {
    const now = sampleAnswers('r0', ['n1', 'n2', 'n3'].indexOf(state.primary ?? ''));
    for (const { duties } of now.hosts) duties.wanted.manager = 'reactor';
    return now;
  };
  const race = (): void => {
    state.primary ??= starting ?? ['n1', 'n2', 'n3'].find((node) => !state.masked.has(node));
    if (state.primary === starting) starting = undefined;
  };
  const shell = {
    ask: async () => '',
    run: async (node: string, _: string, verb: string) => {
      if (verb === 'mask') state.masked.add(node);
      if (verb === 'unmask') state.masked.delete(node);
      const demotes = verb === 'secondary' || (verb === 'stop' && (isItsUnitActive || node === primary));
      if (demotes && state.primary === node) state.primary = undefined;
    },
  };
  jest.resetModules();
  jest.doMock('../../src/program/write-line', () => ({ say: () => undefined }));
  jest.doMock('node:timers/promises', () => ({
    setTimeout: async (ms: number) => jest.advanceTimersByTime(ms),
  }));
  jest.doMock('../../src/status/survey', () => ({
    ClusterError: Error,
    survey: async () => (race(), [answers()]),
  }));
  const { moveResource } = require('../../src/placement/move-resource');
  return {
    state,
    answers,
    move: (to: string, seen = answers()) => moveResource(shell, { answers: seen, to }),
  };
}

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

test.each([
  ['nobody else is starting it', undefined, true],
  ['a third node, whose start was under way, wins the race', 'n3', true],
  ['that node is left Primary by a start that was cancelled', 'n3', false],
])('a resource moves when %s', async (_, starting, isItsUnitActive) => {
  const { state, move } = cluster('n1', starting, isItsUnitActive);
  await move('n2');
  expect(state).toEqual({ primary: 'n2', masked: new Set() });
});

test('a resource moves from a node that became Primary after the move was planned', async () => {
  const { state, answers, move } = cluster('n3');
  const planned = answers();
  planned.hosts[2].resource.info.role = Role.Secondary;
  await move('n2', planned);
  expect(state.primary).toBe('n2');
});

/** A resource without a manager that a guest has open, with nodes that only note their commands. */
import { drainNode } from '../../src/placement/drain-node';
import { moveResource } from '../../src/placement/move-resource';
import { type NodeShell } from '../../src/placement/node-shell';
import { ClusterError } from '../../src/status/survey';
import { type Sample, sampleAnswers } from '../status/sample-cluster';

function openInGuest(): Sample {
  const answers = sampleAnswers();
  for (const state of answers.hosts) {
    Object.assign(state.duties, { mounts: [], units: undefined });
    Object.assign(state.duties.wanted, { manager: undefined, mount: undefined });
    state.pacemaker = undefined;
  }
  answers.hosts[0].openers = [{ command: 'qemu', pid: 7, writable: true }];
  return answers;
}

function shellRefusing(refused: string): NodeShell & { readonly lines: string[] } {
  const lines: string[] = [];
  const run = (node: string, ...words: readonly string[]): Promise<void> =>
    lines[lines.push(`${node} ${words[1]}`) - 1] === refused
      ? Promise.reject(new ClusterError('refused'))
      : Promise.resolve();
  return { lines, lab: undefined, run, ask: () => Promise.resolve('') };
}

test.each([
  ['n1 secondary', ['n1 secondary', 'n2 secondary']],
  ['n2 primary', ['n1 secondary', 'n2 primary', 'n2 secondary', 'n1 primary']],
])('after "%s" is refused, a move undoes only what it has done', async (refused, lines) => {
  const shell = shellRefusing(refused);
  await expect(moveResource(shell, { answers: openInGuest(), to: 'n2' })).rejects.toThrow('has not moved');
  expect(shell.lines).toEqual(lines);
});

test('the dry run of a drain finds the guest', () =>
  expect(drainNode(shellRefusing(''), [openInGuest()], 'n1', true)).rejects.toThrow(
    'qemu (pid 7) has it open on n1',
  ));

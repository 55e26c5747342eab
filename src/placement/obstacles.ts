/** What only a command on the nodes shows to be in the way of a drain. Changes nothing, so a dry run finds it too. */
import { openerName } from '../contract/openers';
import { type ClusterAnswers, primariesOf } from '../health/answers';
import { ClusterError } from '../status/survey';
import { managerOf, type Move } from './choose-nodes';
import { cloneFor, holdersOn, refuseForeignMount } from './move-resource';
import { type NodeShell } from './node-shell';

async function checkMove(shell: NodeShell, move: Move): Promise<void> {
  const { answers } = move;
  const [[from], manager] = [primariesOf(answers), managerOf(answers)];
  if (manager === 'pacemaker') await cloneFor(shell, move);
  if (manager !== undefined || from === undefined) return;
  // Without a manager, nobody stops the programs that use it.
  refuseForeignMount(answers, from);
  const holders = await holdersOn(shell, from.host, answers.name);
  if (holders !== '') throw new ClusterError(`it is in use.${holders.replaceAll('\n', ' ')}`);
  const writer = from.duties?.mounts.length ? undefined : from.openers?.find(({ writable }) => writable);
  if (writer !== undefined) throw new ClusterError(`${openerName(writer)} has it open on ${from.host}`);
}

export async function whyStuck(shell: NodeShell, moves: readonly Move[]): Promise<string[]> {
  const obstacles: string[] = [];
  for (const move of moves)
    await checkMove(shell, move).catch((error: unknown) => {
      if (!(error instanceof ClusterError)) throw error;
      obstacles.push(`${move.answers.name}: ${error.message}`);
    });
  return obstacles;
}

/** `reports`: what `corosync-quorumtool -s` prints on the node that is drained, and then on those that were drained before. */
export function whyNoCorosyncQuorum(reports: readonly string[]): string | undefined {
  const numberIn = (text: string | undefined, pattern: RegExp): number =>
    Number(pattern.exec(text ?? '')?.[1] ?? 0);
  const votes = reports.map((text) => numberIn(text, /^\s*\S+\s+(\d+)\s.*\(local\)\s*$/m));
  const [total, needed] = [
    numberIn(reports[0], /^Total votes:\s*(\d+)/m),
    numberIn(reports[0], /^Quorum:\s*(\d+)/m),
  ];
  const left = votes.reduce((rest, each) => rest - each, total);
  // A node that is out of the quorate part already takes nothing from it.
  return total >= needed && votes[0] !== 0 && left < needed
    ? `Corosync would have no quorum, and Pacemaker would stop all resources: it needs ${needed} votes, and ${left} would be left`
    : undefined;
}

/** Corosync has a vote for each node, tiebreakers and nodes without the resource included, so its majority is not DRBD's. */
export async function whyManagerNeeds(
  shell: NodeShell,
  cluster: readonly ClusterAnswers[],
  node: string,
): Promise<string[]> {
  if (!cluster.some((answers) => managerOf(answers) === 'pacemaker')) return [];
  const drained = cluster
    .flatMap(({ hosts }) => hosts)
    .flatMap(({ host, duties }) => (duties?.isDrained ? host : []));
  // It fails where Corosync is stopped, and that node has no vote to lose.
  const reports = await Promise.all(
    [...new Set([node, ...drained])].map((host) =>
      shell.ask(host, 'sh', '-c', 'corosync-quorumtool -s || true'),
    ),
  );
  const obstacle = whyNoCorosyncQuorum(reports);
  if (obstacle === undefined) return [];
  const policy = await shell
    .ask(node, 'crm_attribute', '--query', '--quiet', '--name=no-quorum-policy')
    .catch(() => '');
  return policy.trim() === 'ignore' ? [] : [obstacle];
}

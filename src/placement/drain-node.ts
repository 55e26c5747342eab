/** Takes all resources off a node, and keeps the managers from bringing any back until the drain ends. */
import { constraintsOf, idOf, parseCib } from '../diagnosis/cib';
import { type ClusterAnswers, primariesOf, wantsDisk } from '../health/answers';
import { servicesTarget } from '../health/systemd-names';
import { say } from '../program/write-line';
import { ClusterError, survey } from '../status/survey';
import { managerOf, type Move, planDrain } from './choose-nodes';
import { cloneIn, moveResource } from './move-resource';
import { type NodeShell } from './node-shell';
import { whyManagerNeeds, whyStuck } from './obstacles';

const BAN = 'udrbd-drain-';

const managedOn = (cluster: readonly ClusterAnswers[], node: string, manager: string): string[] =>
  cluster
    .filter(
      (answers) =>
        managerOf(answers) === manager && answers.hosts.some((one) => one.host === node && wantsDisk(one)),
    )
    .map(({ name }) => name);

/** Both outlast a reboot. Replication goes on, unlike under Pacemaker's standby. */
async function keepAway(shell: NodeShell, cluster: readonly ClusterAnswers[], node: string): Promise<void> {
  const targets = managedOn(cluster, node, 'reactor').map(servicesTarget);
  if (targets.length > 0) await shell.run(node, 'systemctl', 'mask', ...targets);
  const resources = managedOn(cluster, node, 'pacemaker');
  if (resources.length === 0) return;
  const { host, xml } = await askPacemaker(shell, cluster, node);
  const bans = resources
    .map((name) => cloneIn(xml, name))
    .map(
      (clone) =>
        `<rsc_location id="${BAN}${clone}-on-${node}" rsc="${clone}" role="Promoted" node="${node}" score="-INFINITY"/>`,
    );
  say(1, `${host}: # forbid Pacemaker to promote ${node}`);
  await shell.ask(host, 'cibadmin', '--modify', '--xml-text', `<constraints>${bans.join('')}</constraints>`);
}

/** On any node where it runs: on this one it may be stopped. */
async function askPacemaker(
  shell: NodeShell,
  cluster: readonly ClusterAnswers[],
  node: string,
): Promise<{ host: string; xml: string }> {
  const peers = cluster
    .filter(
      (answers) => managerOf(answers) === 'pacemaker' && answers.hosts.some(({ host }) => host === node),
    )
    .flatMap(({ hosts }) => hosts.map(({ host }) => host));
  for (const host of new Set([node, ...peers])) {
    const xml = await shell.ask(host, 'cibadmin', '--query').catch(() => undefined);
    if (xml !== undefined) return { host, xml };
  }
  throw new ClusterError("Pacemaker answers on no node: see 'systemctl status pacemaker'");
}

function refuse(node: string, obstacles: readonly string[]): void {
  if (obstacles.length === 0) return;
  const lines = obstacles.map((text) => `\n  ${text}`).join('');
  throw new ClusterError(`${node} cannot be switched off safely:${lines}\n'udrbd status' shows what helps.`);
}

async function checkedMoves(
  shell: NodeShell,
  cluster: readonly ClusterAnswers[],
  node: string,
): Promise<Move[]> {
  const { moves, obstacles } = planDrain(cluster, node);
  refuse(node, [
    ...obstacles,
    ...(await whyManagerNeeds(shell, cluster, node)),
    ...(await whyStuck(shell, moves)),
  ]);
  return moves;
}

/** `cluster`: as it is before. */
export async function drainNode(
  shell: NodeShell,
  cluster: readonly ClusterAnswers[],
  node: string,
  isDryRun: boolean,
): Promise<void> {
  const first = await checkedMoves(shell, cluster, node);
  if (isDryRun) {
    for (const { answers, to } of first) say(1, `${answers.name} would move to ${to}.`);
    return say(1, `${node} can be drained.`);
  }
  const wasDrained = cluster.some(({ hosts }) =>
    hosts.some(({ host, duties }) => host === node && duties?.isDrained),
  );
  // First, so that of two nodes that are drained at the same time at least one sees the other.
  await shell.ask(node, 'udrbd', 'mark-drained', 'yes');
  try {
    for (const move of await checkedMoves(shell, await survey(shell.lab), node))
      await moveResource(shell, move);
    await keepAway(shell, cluster, node);
    const after = await survey(shell.lab);
    const back = after.filter((answers) => primariesOf(answers).some(({ host }) => host === node));
    refuse(node, [
      ...back.map(({ name }) => `${name}: ${node} is Primary again`),
      ...planDrain(after, node).obstacles,
      ...(await whyManagerNeeds(shell, after, node)),
    ]);
  } catch (error) {
    if (!wasDrained) await release(shell, cluster, node).catch(() => say(2, `Run 'udrbd undrain ${node}'.`));
    throw error;
  }
  say(1, `${node} is drained, and can be switched off safely. When it is back, run: udrbd undrain ${node}`);
}

async function release(shell: NodeShell, cluster: readonly ClusterAnswers[], node: string): Promise<void> {
  const targets = managedOn(cluster, node, 'reactor').map(servicesTarget);
  if (targets.length > 0) await shell.run(node, 'systemctl', 'unmask', ...targets);
  if (managedOn(cluster, node, 'pacemaker').length > 0) {
    const { host, xml } = await askPacemaker(shell, cluster, node);
    const bans = constraintsOf(parseCib(xml)).filter(
      (one) => idOf(one).startsWith(BAN) && one.attributes.node === node,
    );
    for (const ban of bans)
      await shell.run(host, 'cibadmin', '--delete', '--xml-text', `<rsc_location id="${idOf(ban)}"/>`);
  }
  await shell.ask(node, 'udrbd', 'mark-drained', 'no');
}

export async function undrainNode(
  shell: NodeShell,
  cluster: readonly ClusterAnswers[],
  node: string,
): Promise<void> {
  await release(shell, cluster, node);
  const states = (await survey(shell.lab)).flatMap(({ hosts }) => hosts).filter(({ host }) => host === node);
  if (states.length === 0 || states.some(({ duties }) => duties?.isDrained))
    throw new ClusterError(`${node} does not confirm the end of its drain: see 'udrbd status'`);
  say(1, `${node} can take resources again. They stay where they are; 'udrbd spread' evens them out.`);
}

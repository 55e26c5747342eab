/** Helm's pre-delete hook. All nodes are asked first, so that a refusal leaves udrbd on all of them. */
import net from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { errorMessage } from '../../program/system-error';
import { say } from '../node-facts';
import { annotatePod, listPods, type Pod } from './pod-api';
import { type NodeStatus, STATUS_PORT } from './status-server';

/** The chart shows it to the pod as a file. */
const ANNOTATION = 'udrbd/uninstall';
/** Milliseconds. The kubelet may take a minute to update that file. */
const [LOOK, ANSWER_PATIENCE, PATIENCE] = [500, 20_000, 180_000];

async function statusOf({ address }: Pod): Promise<NodeStatus> {
  if (address === undefined) throw new Error('it does not run');
  const host = net.isIPv6(address) ? `[${address}]` : address;
  const signal = AbortSignal.timeout(ANSWER_PATIENCE);
  return (await (await fetch(`http://${host}:${STATUS_PORT}/status`, { signal })).json()) as NodeStatus;
}

/** A line for each node with an objection, or that cannot be asked. */
async function objections(
  pods: readonly Pod[],
  of: (status: NodeStatus) => string | undefined,
): Promise<string[]> {
  const ask = async (pod: Pod): Promise<string[]> => {
    const why = await statusOf(pod).then(
      of,
      (error) => `cannot ask its pod ${pod.name}: ${errorMessage(error)}`,
    );
    return why === undefined ? [] : [`  ${pod.node}: ${why}`];
  };
  return (await Promise.all(pods.map(ask))).flat();
}

function inUse({ resources }: NodeStatus): string | undefined {
  if (resources === undefined) return 'its daemon does not answer';
  return resources.length > 0 ? `resources are up: ${resources.join(', ')}` : undefined;
}
const notRemoved = ({ stage, problem }: NodeStatus): string | undefined =>
  stage === 'removed' ? undefined : (problem ?? 'its pod has not finished');

export async function uninstallEverywhere(selector: string): Promise<void> {
  const pods = await listPods(selector);
  const refusals = await objections(pods, inUse);
  if (refusals.length > 0)
    throw new Error(
      `udrbd was not uninstalled, and keeps running on all nodes:\n${refusals.join('\n')}\n` +
        "Delete those volumes and uninstall again, or keep udrbd with 'helm rollback RELEASE REVISION'.",
    );
  for (const pod of pods) await annotatePod(pod, ANNOTATION, 'yes');
  for (const deadline = performance.now() + PATIENCE; ; await pause(LOOK)) {
    const left = await objections(pods, notRemoved);
    if (left.length === 0) return say(`udrbd is removed from ${pods.length} nodes`);
    if (performance.now() < deadline) continue;
    for (const pod of pods) await annotatePod(pod, ANNOTATION, null);
    throw new Error(
      `udrbd could not be removed everywhere, and is being installed again:\n${left.join('\n')}`,
    );
  }
}

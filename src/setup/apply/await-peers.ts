/** Waits until this node is connected to the given ones, and until their disks and its own are UpToDate. */
import { setTimeout as pause } from 'node:timers/promises';
import { DiskState } from '../../contract/states';
import { say } from '../../program/write-line';
import { absentPeers } from '../join/check-peers';
import { PATIENCE } from '../join/first-use';
import { type Joining } from '../join/joining';
import { type PeerState, resourceState, type ResourceState } from '../join/resource-state';
import { SetupError } from '../../command/setup-error';

/** Milliseconds: before the cause of an absence is looked for, and before a sync is mentioned. */
const [CONNECTING, SYNCING] = [20_000, 2000];

export async function awaitPeers(joining: Joining, names: readonly string[]): Promise<void> {
  const { cluster, me } = joining;
  const nodes = cluster.nodes.filter((node) => node !== me && names.includes(node.name));
  const peersOf = ({ peers }: ResourceState): PeerState[] =>
    peers.filter(({ id }) => nodes.some((node) => node.id === id));
  const disksOf = (state: ResourceState): DiskState[] => [
    ...(me.disk === undefined ? [] : [state.disk]),
    ...peersOf(state).flatMap(({ isDiskful, disk }) => (isDiskful ? [disk] : [])),
  ];
  const began = performance.now();
  let progress = '';
  // Pacemaker may take the resource down for a moment when it first meets it.
  for (let lastWell = began, isSaid = false; ; await pause(isSaid ? 500 : 100)) {
    const state = await resourceState(cluster.name);
    const isConnected = state !== undefined && peersOf(state).every((peer) => peer.isConnected);
    if (isConnected && (!state.hasGoodData || disksOf(state).every((disk) => disk === DiskState.UpToDate)))
      return;
    const now = isConnected
      ? peersOf(state)
          .map((peer) => peer.outOfSync)
          .join()
      : progress;
    if (now !== progress) [progress, lastWell] = [now, performance.now()];
    if (isConnected && !isSaid && performance.now() - began > SYNCING) {
      say(
        1,
        "# wait until the disks are UpToDate: 'drbdadm status' shows the progress, and Ctrl-C does no harm",
      );
      isSaid = true;
    }
    const waited = performance.now() - lastWell;
    if (state !== undefined && !isConnected && waited > CONNECTING) {
      const absent = await absentPeers({ ...joining, cluster: { ...cluster, nodes } });
      if (absent.some(({ isFault }) => isFault))
        throw new SetupError(absent.map(({ text }) => text).join('\n'));
    }
    if (waited > PATIENCE)
      throw new SetupError(
        `not all nodes are connected and UpToDate, and no resync advances; 'drbdadm why ${cluster.name} --cluster' says why`,
      );
  }
}

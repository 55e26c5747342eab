/** Steps for requests that hang. They come before all others, which would wait for the same disk. */
import { DiskState } from '../../contract/states';
import { peerName } from '../finding';
import { detachStep, goodPeers, hangingDisks, hangingPeers, repairStep, roomSteps } from '../hanging-io';
import { drbdadm } from '../commands';
import { caseOf, type HostState, nodeIdOf } from '../host-state';
import { type ClusterView, diskOf, type PlanStep } from './cluster-view';

function diskSteps(view: ClusterView, host: HostState): readonly PlanStep[] {
  const subject = caseOf(host);
  if (subject === undefined) return [];
  const answers = (nodeId: number): boolean =>
    view.hosts.some((peer) => nodeIdOf(peer) === nodeId && hangingDisks(peer).length === 0);
  const canDetach = (volume: number): boolean =>
    (diskOf(host, volume) ?? DiskState.Diskless) >= DiskState.Inconsistent &&
    goodPeers(subject, volume).some(({ peerNodeId }) => answers(peerNodeId));
  const volumes = hangingDisks(subject).map(({ what }) => what);
  const steps = volumes.every(canDetach)
    ? volumes.map((volume) => detachStep(subject, volume))
    : [repairStep(subject)];
  const room = roomSteps(subject, volumes);
  return (room.length > 0 ? room : steps).map((step) => ({ ...step, where: host.host }));
}

function peerSteps(host: HostState): readonly PlanStep[] {
  const subject = caseOf(host);
  return (subject === undefined ? [] : hangingPeers(subject)).map(({ what }) => ({
    where: host.host,
    first: `find out why ${peerName(what)} does not complete the requests of ${host.host}: look at its load, its disk and the link`,
    command: drbdadm('why', host.name),
    effect: 'shows whether I/O still waits; changes nothing',
  }));
}

export function hangingSteps(view: ClusterView): readonly PlanStep[] {
  const disks = view.hosts.flatMap((host) => diskSteps(view, host));
  return disks.length > 0 ? disks : view.hosts.flatMap(peerSteps);
}

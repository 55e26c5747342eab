/** A reload and a crash of drbdd, after which the application goes on: the daemon's calls into engine/restart, in its order. */
import { FormerBitmap } from '../../engine/bitmap/shared-bitmap';
import { hasPrimaryPeer } from '../../engine/facts/derived';
import { type Resource } from '../../engine/model/objects';
import {
  drain,
  keepRole,
  leavePeers,
  recordAfterLeaving,
  rejoinPeers,
  takeDown,
  whyNotNow,
} from '../../engine/restart/leave-cluster';
import {
  recordOf,
  type ResourceRecord,
  whyNotResumable,
  withoutUsers,
} from '../../engine/restart/resource-record';
import { Resumption } from '../../engine/restart/resumption';
import { Violation } from '../cluster/violation';
import { type ManagedNode } from './managed-node';

/** Milliseconds: for the start of a daemon, that a reload waits for writes in flight, and that I/O waits for the next daemon. */
const [START, DRAIN, PATIENCE] = [150, 5000, 20_000];

type After = 'reload' | 'crash';

function restart(node: ManagedNode, record: ResourceRecord, after: After): void {
  const { application, sharedMemory, machine } = node;
  const former = new Map<number, FormerBitmap>();
  for (const [minor, memory] of sharedMemory) {
    const bitmap = FormerBitmap.take(memory);
    if (bitmap !== undefined) former.set(minor, bitmap);
  }
  application.hold();
  node.stop('process-killed');
  node.application = application;
  node.boot();
  machine.recallSizes(record.volumes.flatMap(({ disks }) => disks));
  node.pending++;
  const setUp = (): void => takeOver(node, record, after, former);
  node.later(START, () => machine.input(setUp));
}

/** In the next daemon, or in the same one if its reload is refused after the application has closed the device. */
function takeOver(
  node: ManagedNode,
  record: ResourceRecord,
  after: After,
  former = new Map<number, FormerBitmap>(),
): void {
  const { application, machine } = node;
  const host = node.engine?.host;
  if (host === undefined) return;
  const obstacle = whyNotResumable(record.snapshot);
  const resumption = new Resumption(host, obstacle === undefined ? record : withoutUsers(record), after);
  const resume = (failure: string | undefined): void => {
    node.resumption = undefined;
    node.cluster.world.trace.line(() => `${node.name} after the ${after}: ${failure ?? 'resumed'}`);
    const settle = (): void =>
      machine.input(() => resumption.settleRole(failure !== undefined, () => node.pending--));
    node.later(0, () => application.resume(failure === undefined, settle));
  };
  resumption.createObjects(() =>
    resumption.attachAndConnect(former, () => {
      node.resumption = resumption;
      resumption.whenReady(PATIENCE, (failure) => resume(obstacle ?? failure));
    }),
  );
}

export function crash(node: ManagedNode): void {
  const { canCrash, device, resumption } = node;
  if (canCrash && device) restart(node, resumption?.recordForCrash ?? recordOf(device.resource), 'crash');
}

function handOver(node: ManagedNode, resource: Resource, record: ResourceRecord, hasLeft: boolean): void {
  const { application, machine } = node;
  const host = node.engine?.host;
  if (host === undefined) return;
  const takeBack = (refusal: string): void => {
    node.cluster.world.trace.line(() => `${node.name} refuses the reload: ${refusal}`);
    node.later(0, () => machine.input(() => takeOver(node, recordAfterLeaving(resource, record), 'reload')));
  };
  const end = (): void =>
    takeDown(host, resource, record, (last, refusal) => {
      if (refusal !== undefined) throw new Violation(`the reload of ${node.name} fails half way: ${refusal}`);
      node.later(1, () => restart(node, last, 'reload'));
    });
  machine.input(() => keepRole(resource));
  application.closeDevice();
  const goOn = (refusal?: string): void =>
    refusal ? takeBack(refusal) : node.later(0, () => machine.input(end));
  if (hasLeft) goOn();
  else machine.input(() => leavePeers(resource, goOn));
}

/** A reload that is refused changes nothing. */
export function reload(node: ManagedNode): void {
  const { application, machine, device } = node;
  const host = node.engine?.host;
  if (device === undefined || host === undefined) return;
  const { resource } = device;
  const record = recordOf(resource);
  const refuse = (reason: string): void => {
    node.cluster.world.trace.line(() => `${node.name} refuses the reload: ${reason}`);
    const goOn = (): void => node.later(0, () => (node.pending--, application.release()));
    rejoinPeers(host, resource, record.snapshot, goOn);
  };
  const leave = (): void => {
    if (hasPrimaryPeer(resource))
      return leavePeers(resource, (refusal) =>
        refusal ? refuse(refusal) : node.later(0, () => handOver(node, resource, record, true)),
      );
    const drained = recordOf(resource);
    const late = whyNotNow(drained.snapshot);
    if (late === undefined) node.later(0, () => handOver(node, resource, drained, false));
    else refuse(late);
  };
  const obstacle = whyNotResumable(record.snapshot) ?? whyNotNow(record.snapshot);
  node.pending++;
  application.hold();
  const begin = (waited: number): void => {
    const isBusy = application.hasRequestsInEngine;
    if (obstacle === undefined && isBusy && waited < DRAIN) return node.later(5, () => begin(waited + 5));
    const reason = obstacle ?? (isBusy ? 'requests are still in flight' : undefined);
    machine.input(() =>
      reason ? refuse(reason) : drain(resource, DRAIN, (late) => (late ? refuse(late) : leave())),
    );
  };
  begin(0);
}

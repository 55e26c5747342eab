/** Makes this machine a node of the resource, or brings it up to date. Everything is checked before anything is changed. */
import fs from 'node:fs';
import { type Hold } from '../../diagnosis/cib';
import { besides, type Cluster } from '../cluster';
import { SetupError } from '../../command/setup-error';
import { type Action } from './action';
import { checkOwnAddress } from './check-peers';
import { install, type Installation, planInstallation } from './install-resource';
import { type Joining } from './joining';
import { changesCorosyncKey, hasCorosyncKey, holdOn, stopOwnCluster } from './pacemaker';
import { type DiskPlan, planDisk } from './plan-disk';
import { prepareDisk } from './prepare-disk';
import { run } from '../../command/programs';
import { provenEmpty, remembersDisk, withoutEmptyStamp } from './prove-empty';
import { writeMark } from './put-file';
import { resourceState, type ResourceState } from './resource-state';
import { missingUnitNotes, planServices } from './services';
import { claim } from '../claim/claim';
import { checkRepository } from './backup-timer';

/** Next to the resource file while a set-up is under way: a Pacemaker that is stopped then was not stopped by hand. */
export const UNFINISHED = '.set-up-begun';

export interface SetUp {
  readonly state: ResourceState | undefined;
  readonly installation: Installation;
  readonly disk: DiskPlan;
  /** It is missing or blank, as when its storage is not mounted. Then it never counts as the empty disk of a new resource. */
  readonly hasLostDisk: boolean;
  readonly services: readonly Action[];
  /** The file gives this node another address than it has had. */
  readonly isMoved: boolean;
  readonly wasInterrupted: boolean;
  /** A set-up would undo it. */
  readonly hold: Hold | undefined;
  /** Peers whose connections have to be made anew, with TLS or without. */
  readonly otherTls: readonly string[];
  readonly changesKey: boolean;
  readonly carryOut: () => void;
}

function peersWithOtherTls({ cluster: { nodes, tls } }: Joining, state: ResourceState | undefined): string[] {
  const others = state?.peers.filter((peer) => !peer.isStandAlone && peer.hasTls !== (tls !== undefined));
  return nodes.filter((node) => others?.some(({ id }) => id === node.id)).map(({ name }) => name);
}

function adjust({ cluster, me }: Joining, isGrowing: boolean): void {
  run('drbdadm', 'adjust', ...(isGrowing ? ['--skip-disk'] : []), cluster.name);
  // Until then a removed node keeps its vote and its bitmap.
  for (const { id } of me.disk === undefined ? [] : cluster.removed)
    if (!cluster.nodes.some((node) => node.id === id)) run('drbdsetup', 'forget-peer', cluster.name, `${id}`);
}

/** Changes nothing. `check` may refuse a file that is neither stale nor another resource's. */
export async function planSetUp(
  joining: Joining,
  check?: (joining: Joining, installed: Cluster | undefined, state: ResourceState | undefined) => void,
): Promise<SetUp> {
  const { cluster, me } = joining;
  const state = await resourceState(cluster.name);
  const installation = planInstallation(joining);
  check?.(joining, installation.installed?.cluster, state);
  const before = installation.installed?.cluster.nodes.find(({ id }) => id === me.id);
  const isMoved = before !== undefined && before.address !== me.address;
  if (state === undefined || isMoved) await checkOwnAddress(joining);
  const disk = planDisk(joining, state, before !== undefined && before.disk === me.disk);
  const hasLostDisk = before !== undefined && disk.steps.includes('stamp-empty') && remembersDisk(cluster);
  const { mount: folder } = cluster;
  // A mount hides what is in the folder, even where that is not moved aside.
  if (folder !== undefined && me.disk !== undefined && folder !== installation.installed?.cluster.mount)
    claim(cluster.name, { folder, services: cluster.services });
  const mark = besides(installation.target, UNFINISHED);
  const wasInterrupted = fs.existsSync(mark);
  const isStarting = before === undefined || isMoved || wasInterrupted;
  const services = planServices(joining, { isStarting, isMoved });
  if (me.disk !== undefined && cluster.backup !== installation.installed?.cluster.backup)
    await checkRepository(cluster);
  const hold = holdOn(joining, { isStarting, isUp: state !== undefined });
  const otherTls = peersWithOtherTls(joining, state);
  const changesKey = changesCorosyncKey(cluster, installation.installed?.cluster);
  const carryOut = (): void => {
    if (hold !== undefined) throw new SetupError(`${hold.reason}. First run: ${hold.command}`);
    if (otherTls.length > 0)
      throw new SetupError(
        `TLS changes only on a new connection. 'udrbd apply' renews one at a time; or run 'drbdadm disconnect ${cluster.name}' first.`,
      );
    if (changesKey && !hasCorosyncKey(cluster))
      throw new SetupError(
        "a new secret also replaces Corosync's key, and all nodes have to do that at once. Use 'udrbd apply' for this change.",
      );
    const proven = provenEmpty(
      joining,
      hasLostDisk ? withoutEmptyStamp(disk) : disk,
      joining.hasSource === true || state?.hasGoodData === true,
    );
    writeMark(mark);
    // Corosync cannot change its address while it runs.
    if (isMoved) stopOwnCluster(cluster);
    install(installation);
    prepareDisk(joining, proven);
    // A growth was cut short (apply/grow.ts). adjust would finish it by a resync, which can cost quorum.
    adjust(joining, state?.isSizeFixed === true && !disk.steps.includes('detach'));
    for (const action of services) action.run();
    missingUnitNotes(cluster);
    fs.rmSync(mark);
  };
  return {
    state,
    installation,
    disk,
    hasLostDisk,
    services,
    isMoved,
    wasInterrupted,
    hold,
    otherTls,
    changesKey,
    carryOut,
  };
}

/** Makes this machine a node of the resource, or brings it up to date. Everything is checked before anything is changed. */
import { checkOwnAddress } from './check-peers';
import { install, type Installation, planInstallation } from './install-resource';
import { type Joining } from './joining';
import { stopOwnCluster } from './pacemaker';
import { type DiskPlan, planDisk } from './plan-disk';
import { prepareDisk } from './prepare-disk';
import { run } from './programs';
import { resourceState, type ResourceState } from './resource-state';
import { planServices } from './services';

export interface SetUp {
  readonly state: ResourceState | undefined;
  readonly installation: Installation;
  readonly disk: DiskPlan;
  /** The file gives this node another address than it has had. */
  readonly isMoved: boolean;
  readonly carryOut: () => void;
}

/** Changes nothing. */
export async function planSetUp(joining: Joining): Promise<SetUp> {
  const { cluster, me } = joining;
  const state = await resourceState(cluster.name);
  const installation = planInstallation(joining);
  const before = installation.installed?.nodes.find(({ id }) => id === me.id);
  const isMoved = before !== undefined && before.address !== me.address;
  if (state === undefined || isMoved) await checkOwnAddress(joining);
  const disk = planDisk(joining, state, before !== undefined && before.disk === me.disk);
  const startServices = planServices(joining);
  // A growth was cut short (apply/grow.ts). adjust would finish it by a resync, which can cost quorum.
  const isGrowing = state?.isSizeFixed === true && !disk.steps.includes('detach');
  const carryOut = (): void => {
    // Corosync cannot change its address while it runs.
    if (isMoved) stopOwnCluster(cluster);
    install(installation);
    prepareDisk(joining, disk);
    run('drbdadm', 'adjust', ...(isGrowing ? ['--skip-disk'] : []), cluster.name);
    // Until then a removed node keeps its vote and its bitmap.
    for (const { id } of me.disk === undefined ? [] : cluster.removed)
      if (!cluster.nodes.some((node) => node.id === id))
        run('drbdsetup', 'forget-peer', cluster.name, `${id}`);
    startServices();
  };
  return { state, installation, disk, isMoved, carryOut };
}

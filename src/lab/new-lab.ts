/** From what `lab up` and `lab run` are asked for to hosts that are in sync. */
import { drbdadm, startDaemons } from './in-this-process';
import { createLab, destroyLab, type Lab, LabError, type LabPlan, undoneOnInterrupt } from './lab';
import { hostNames, labConfiguration, type LabShape, optionStatement } from './lab-configuration';
import { ownLabPlan } from './own-configuration';
import { MOST_PROXIED_RESOURCES } from './proxied-connections';
import { makeReady } from './ready-cluster';
import { say } from '../program/write-line';

/** DRBD's own limit. */
export const MOST_HOSTS = 32;
/** A lab can grow up to this: its disks have room for so many hosts. More has to be asked for at once, since each costs a little at every write. */
export const GROWS_TO = 16;

export interface Wishes {
  readonly hosts: number;
  readonly clients: number;
  readonly resources: number;
  readonly volumes: number;
  readonly size: number;
  readonly option: readonly string[];
  readonly slowSync?: string;
  readonly blockDevices?: boolean;
  readonly proxy?: boolean;
  readonly config?: string;
}

function planOf(directory: string, wishes: Wishes): LabPlan {
  const { hosts, clients, resources, volumes, size, blockDevices = false } = wishes;
  if (blockDevices && process.geteuid?.() !== 0)
    throw new LabError('--block-devices needs root. Without it each host exports its devices over NBD.');
  const common = { directory, size, blockDevices, canFail: true };
  if (wishes.proxy === true && wishes.config !== undefined)
    throw new LabError(
      "With --config the lab starts the proxies that the file has in 'proxy on' sections: leave --proxy out.",
    );
  if (wishes.proxy === true && resources > MOST_PROXIED_RESOURCES)
    throw new LabError(`A lab with --proxy has ${MOST_PROXIED_RESOURCES} resources at most.`);
  if (wishes.config !== undefined)
    return { ...common, ...ownLabPlan(directory, wishes.config, (text) => say(1, text)) };
  if (hosts + clients > MOST_HOSTS) throw new LabError(`A lab has ${MOST_HOSTS} hosts at most.`);
  const slowSync = wishes.slowSync === undefined ? [] : ['c-plan-ahead=0', `resync-rate=${wishes.slowSync}`];
  if (resources === 0 && (slowSync.length + wishes.option.length > 0 || wishes.proxy === true))
    throw new LabError(
      "--option, --slow-sync and --proxy apply to the lab's own resources, and --resources 0 makes none. Set them in your resource files.",
    );
  const shape: LabShape = {
    resources,
    volumes,
    options: [...slowSync, ...wishes.option],
    ...(wishes.proxy === true && { proxy: true }),
  };
  shape.options.forEach(optionStatement);
  const names = hostNames(hosts + clients);
  return {
    ...common,
    names,
    clients: names.slice(hosts),
    shape,
    configuration: (all) => labConfiguration(all, shape),
  };
}

/** Makes a lab and brings it up; nothing is left if that fails or is interrupted. */
export async function newLab(directory: string, wishes: Wishes): Promise<Lab> {
  const lab = await createLab(planOf(directory, wishes));
  const undo = (): Promise<void> => destroyLab(lab);
  return undoneOnInterrupt(async () => {
    try {
      await startDaemons(lab);
      await makeReady(lab, Math.max(GROWS_TO, lab.hosts.length) - 1, drbdadm);
      return lab;
    } catch (error) {
      await undo();
      throw error;
    }
  }, undo);
}

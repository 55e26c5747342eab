/** The faults that are placed at the packets of one step: those that hit a packet's sender, its receiver or its link. */
import { PACKETS } from '../../wire/packet-table';
import { type Step } from '../history/parse-history';
import { type ManagedCluster } from '../managed/managed-cluster';
import { type ManagedNode } from '../managed/managed-node';
import { statusHash } from '../managed/node-status';
import { stepOf } from '../managed/choices';
import { type Moment } from '../managed/pass-time';

const diskVersion = (node: ManagedNode): number => (node.layout.diskless ? 0 : node.disk.medium.version);

export class InvolvedFaults {
  private readonly seen = new Set<string>();

  constructor(private readonly cluster: ManagedCluster) {}

  /** Not a packet that comes once more while no status and no disk has changed, as in a repeated two-phase commit. */
  isNew({ from, to, commands }: Moment): boolean {
    const states = this.cluster.nodes.map((node) => [statusHash(node), diskVersion(node)]);
    return this.isFirst([from.index, to.index, commands, states].join());
  }

  at({ from, to, commands }: Moment): Step[] {
    // A disk shows its failure at the next operation, so one moment between two writes is enough.
    const fails =
      !to.layout.diskless && !to.disk.fails && this.isFirst(`disk ${to.index} ${diskVersion(to)}`);
    // A power failure is noticed long after the commit, a killed daemon before it.
    const votes = commands.includes(PACKETS.P_TWOPC_YES.number);
    return [
      ...(from.alive ? [stepOf('power-off', from)] : []),
      ...(from.alive && votes ? [stepOf('kill', from)] : []),
      stepOf('kill', to),
      from.index < to.index ? stepOf('unplug', from, to) : stepOf('unplug', to, from),
      ...(fails ? [stepOf('fail', to)] : []),
    ];
  }
  private isFirst(key: string): boolean {
    return !this.seen.has(key) && this.seen.add(key).size > 0;
  }
}

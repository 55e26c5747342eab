/**
 * Which disks a write in flight may complete on. While a Primary is away its peers may resync each other in either direction, since no
 * completed write is at stake. So a copy counts only if it was made since that node last connected to the Primary.
 */
import { ConnectionState } from '../../contract/states';
import { type ManagedNode } from './managed-node';
import { type Write } from './write-ledger';

interface Copies {
  readonly primary: ManagedNode;
  readonly holders: Set<ManagedNode>;
  readonly away: Set<ManagedNode>;
}

export class CopiesInFlight {
  private readonly writes = new Map<Write, Copies>();

  began(primary: ManagedNode, write: Write): void {
    this.writes.set(write, { primary, holders: new Set(), away: new Set() });
    this.statusChanged(primary);
  }

  diskWritten(node: ManagedNode, volume: number, offset: number, length: number): void {
    for (const [write, { holders }] of this.writes)
      if (write.volume === volume && offset <= write.offset && write.offset < offset + length)
        holders.add(node);
  }

  statusChanged(node: ManagedNode): void {
    for (const { primary, holders, away } of this.writes.values())
      for (const peer of primary === node ? node.peers : []) {
        if (node.viewOf(peer)?.cstate !== ConnectionState.Connected) away.add(peer);
        else if (away.delete(peer)) holders.delete(peer);
      }
  }

  /** False: it has completed on no copy that counts. */
  completed(write: Write): boolean {
    const holders = this.writes.get(write)?.holders;
    this.writes.delete(write);
    return holders?.size !== 0;
  }
}

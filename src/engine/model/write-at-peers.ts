/** What has become of one write on each peer (engine.md 10.4). A peer is the bit `1 << node id`, so nothing is allocated for it. */
export class WriteAtPeers {
  /** Peers that were sent the write over their present connection. */
  sentMask = 0;
  /** Peers whose acknowledgement is outstanding. */
  pendingMask = 0;
  /** Peers whose barrier ack is outstanding. */
  barrierMask = 0;
  /** Peers that have the write. */
  okMask = 0;
  /** Peers that have the write, and for which both sides may clear their bits. */
  inSyncMask = 0;
  /** Peers whose disk is not UpToDate: a resync may still overwrite the write with the older block. */
  partialMask = 0;
  /** The same, including those that were UpToDate by the time of their acknowledgement. */
  targetMask = 0;
  /** Peers that had the write, and were lost while it was retained: other nodes may have resynced older blocks to them since. */
  leftMask = 0;

  noteSent(peer: number, awaitsAck: boolean): void {
    this.sentMask |= peer;
    this.barrierMask |= peer;
    if (awaitsAck) this.pendingMask |= peer;
  }
  noteSyncTarget(peer: number): void {
    this.partialMask |= this.sentMask & peer;
    this.targetMask |= this.partialMask;
  }
  /** False: no acknowledgement was awaited. */
  stopAwaitingAck(peer: number): boolean {
    const wasAwaited = (this.pendingMask & peer) !== 0;
    this.pendingMask &= ~peer;
    return wasAwaited;
  }
  noteTaken(peer: number, isUpToDate: boolean, isInSync: boolean): void {
    this.okMask |= peer;
    if (isUpToDate) this.partialMask &= ~peer;
    if (isInSync) this.inSyncMask |= peer;
  }
  noteDurable(peer: number): void {
    this.barrierMask &= ~peer;
  }
  /** These peers no longer count as having the write. */
  doubt(peers: number): void {
    this.okMask &= ~peers;
  }
  /** The peer forgets the write with the connection, so no peer ack is sent to it for this write. */
  noteDisconnected(peer: number, isRetained: boolean): void {
    this.sentMask &= ~peer;
    this.doubt(this.partialMask & peer);
    if (isRetained) this.leftMask |= this.okMask & peer;
  }
  /** The write will not become durable on the peer. */
  giveUp(peer: number): void {
    this.barrierMask &= ~peer;
    this.inSyncMask &= ~peer;
    this.doubt(peer);
  }
}

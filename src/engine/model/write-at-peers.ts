/** What has become of one write on each peer (engine.md 10.4). A peer is the bit `1 << node id`, so nothing is allocated for it. */
export class WriteAtPeers {
  /** Was sent the write over its present connection. */
  sentMask = 0;
  /** Its acknowledgement is not in. */
  pendingMask = 0;
  /** Its barrier ack is not in. */
  barrierMask = 0;
  /** Has the write. */
  okMask = 0;
  /** Has the write, and both sides may clear their bits. */
  inSyncMask = 0;
  /** Its disk is not UpToDate: a resync may yet bring it the older block. */
  partialMask = 0;
  /** Had the write, and was lost while that was retained: it may have got older blocks from others since. */
  leftMask = 0;

  noteSent(peer: number, awaitsAck: boolean): void {
    this.sentMask |= peer;
    this.barrierMask |= peer;
    if (awaitsAck) this.pendingMask |= peer;
  }
  noteSyncTarget(peer: number): void {
    this.partialMask |= this.sentMask & peer;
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
  /** These peers no longer count as having it. */
  doubt(peers: number): void {
    this.okMask &= ~peers;
  }
  /** The peer has forgotten the write with the connection, so a peer ack would name nothing. */
  noteDisconnected(peer: number, isRetained: boolean): void {
    this.sentMask &= ~peer;
    this.doubt(this.partialMask & peer);
    if (isRetained) this.leftMask |= this.okMask & peer;
  }
  /** It will not become durable there. */
  giveUp(peer: number): void {
    this.barrierMask &= ~peer;
    this.inSyncMask &= ~peer;
    this.doubt(peer);
  }
}

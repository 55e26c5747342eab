/** The entry point for a scrub: the disks of one volume on all connected nodes, by the names of their hosts. Ranges are bytes. */
import { DiskState, Role } from '../contract/states';
import { allOfSome } from './all-of-some';
import { type ExportedDevice } from './application-io';
import { knowsBadBlocks } from './data/reads/ask-peer';
import {
  type CopyDone,
  findPeerData,
  RangeWatch,
  readOwnCopy,
  readPeerCopies,
  readPeerCopy,
  rewriteOwnCopy,
  upToDateBacking,
  upToDatePeers,
} from './data/reads/copies';
import { handleReadError, noteDamaged } from './data/reads/read-errors';
import { takesPieces } from './data/verify/verify-source';
import { type BackingDevice } from './disk/backing-device';
import { giveBack, pooledMemory } from './disk/buffer-pool';
import {
  isConnected,
  isOrBecomesSyncSource,
  isOrBecomesSyncTarget,
  isPausedSync,
  isVerify,
} from './facts/derived';
import { largestRequest } from './facts/device-limits';
import { hasBitsIn } from './model/meta-data';
import { type Device, type PeerDevice, wantsBitmap } from './model/objects';
import { type SectorRange } from './sector-range';
import { type WaiterHandle, whenStateChanges } from './model/waiters';
import { Errno, type ErrnoCode } from './ports';
import { noteFoundEqual } from './uuid/copy-record';
import { noteDisputed } from './data/verify/note-disputed';

interface Range {
  readonly offset: number;
  readonly length: number;
}
/** By host; undefined: it could not be read. */
export type Copies = ReadonlyMap<string, Uint8Array | undefined>;

type ReadCopy = (into: Uint8Array, done: CopyDone) => void;

export interface CopyWatch {
  /** Returns a test, valid for this input, of whether a part has not changed on any disk since the watch began. */
  quietness(): (part: Range) => boolean;
  close(): void;
}

const inSectors = ({ offset, length }: Range): SectorRange => ({
  sector: offset / 512,
  sectors: length / 512,
});
const nameOf = ({ connection }: PeerDevice): string => connection.name;

/** The algorithm of the digests that the peer can send in place of data; empty: none. */
function digestOf(peer: PeerDevice): string {
  const { options, link } = peer.connection;
  return takesPieces(peer) && link.peerVerifyAlg === options.verifyAlg ? options.verifyAlg : '';
}

export class VolumeCopies {
  constructor(
    private readonly device: Device,
    readonly exported: ExportedDevice,
  ) {}

  get ownName(): string {
    return this.device.resource.host.settings.nodeName;
  }
  get isDown(): boolean {
    return this.device.unregistered;
  }
  get largestRequest(): number {
    return largestRequest(this.device);
  }
  get isPrimary(): boolean {
    return this.device.resource.isPrimary;
  }
  get autoPromotes(): boolean {
    return this.device.resource.options.autoPromote;
  }
  /** Bytes that were read and written so far. A Secondary sees the writes of the Primary, and not its reads. */
  get traffic(): number {
    const { resource, io } = this.device;
    return (
      512 * resource.connections.reduce((sum, one) => sum + one.lastDagtag, resource.dagtag + io.readSectors)
    );
  }
  /** The hosts whose copies are read, sorted by name. */
  get upToDate(): string[] {
    const own = upToDateBacking(this.device) === undefined ? [] : [this.ownName];
    return [...own, ...upToDatePeers(this.device).map(nameOf)].sort();
  }
  /** The hosts that are meant to have a disk. */
  get diskful(): string[] {
    const { options, peerDevices } = this.device;
    const own = options.intentionalDiskless ? [] : [this.ownName];
    return [...new Set([...this.upToDate, ...own, ...peerDevices.filter(wantsBitmap).map(nameOf)])];
  }
  /** Connected disks that are Inconsistent, and out of sync in this range. */
  lacking(range: Range): string[] {
    const { sector, sectors } = inSectors(range);
    const { peerDevices } = this.device;
    return peerDevices
      .filter(({ now, connection }) => now.pdsk === DiskState.Inconsistent && isConnected(connection))
      .filter((peer) => hasBitsIn(peer, sector, sectors))
      .map(nameOf);
  }
  /** `mayReorder`: that Primary's reply to a read may overtake the writes in its transfer log. */
  get otherPrimaries(): { readonly name: string; readonly mayReorder: boolean }[] {
    return this.device.peerDevices
      .filter(({ connection }) => connection.now.peerRole === Role.Primary)
      .map((peer) => ({ name: nameOf(peer), mayReorder: !takesPieces(peer) }));
  }
  /** A verify or a resync that ends by itself. */
  get running(): { readonly kind: 'verify' | 'resync'; readonly peer: string } | undefined {
    for (const peer of this.device.peerDevices) {
      const { repl } = peer.now;
      if (isVerify(repl)) return { kind: 'verify', peer: nameOf(peer) };
      if ((isOrBecomesSyncSource(repl) || isOrBecomesSyncTarget(repl)) && !isPausedSync(repl))
        return { kind: 'resync', peer: nameOf(peer) };
    }
    return undefined;
  }
  /** Milliseconds for which a Primary that we have lost may still write to the others, before we are told that we are Outdated. */
  get lostPrimaryDoubt(): number {
    if (this.isPrimary || this.otherPrimaries.length > 0) return 0;
    const { connections } = this.device.resource;
    const lost = connections.filter((one) => !isConnected(one) && one.lastPeerRole === Role.Primary);
    const doubts = lost.map(({ options }) => 1000 * options.pingInt + 300 * options.pingTimeout + 1000);
    return Math.max(0, ...doubts);
  }

  onStateChange(listener: () => void): WaiterHandle {
    return whenStateChanges(this.device.resource, () => {
      listener();
      return false;
    });
  }
  watch(range: Range): CopyWatch {
    const watch = new RangeWatch(this.device, inSectors(range));
    const quietness = () => {
      const isQuiet = watch.quietness();
      return (part: Range) => isQuiet(inSectors(part));
    };
    return { quietness, close: () => watch.close() };
  }
  /** Later reads of our disk come from the medium. */
  dropCache(): void {
    this.device.backing?.dataDisk.dropCache();
  }

  /** Digests, if a peer can send them; else the data, which are valid only during `done`. */
  readFingerprints(range: Range, done: (copies: Copies) => void): void {
    const { device } = this;
    const peers = upToDatePeers(device);
    const algorithm = peers.map(digestOf).find((name) => name !== '');
    const hash = algorithm === undefined ? undefined : device.resource.host.ports.digests.hash(algorithm);
    const copies = new Map<string, Uint8Array | undefined>();
    const borrowed: Uint8Array[] = [];
    let asked = 0;
    const ask = (host: string, sendsDigest: boolean, read: ReadCopy): void => {
      const into = hash && sendsDigest ? new Uint8Array(hash.size) : pooledMemory(range.length);
      if (into.length === range.length) borrowed.push(into);
      asked++;
      read(into, (bytes) => {
        copies.set(host, bytes && hash && !sendsDigest ? hash.digest(bytes) : bytes);
        if (--asked > 0) return;
        done(copies);
        borrowed.forEach(giveBack);
      });
    };
    for (const peer of peers)
      ask(nameOf(peer), digestOf(peer) === algorithm, (into, then) =>
        readPeerCopy(peer, inSectors(range), into, then, true),
      );
    const own = upToDateBacking(device);
    if (own) ask(this.ownName, false, (into, then) => this.readOwn(own, range, into, then));
  }
  readWhole(range: Range, done: (copies: Copies) => void): void {
    const copies = new Map<string, Uint8Array | undefined>();
    const own = upToDateBacking(this.device);
    let left = own ? 2 : 1;
    const take = (more: Iterable<readonly [string, Uint8Array | undefined]>): void => {
      for (const [host, bytes] of more) copies.set(host, bytes);
      if (--left === 0) done(copies);
    };
    if (own) this.readOwn(own, range, new Uint8Array(range.length), (bytes) => take([[this.ownName, bytes]]));
    readPeerCopies(
      this.device,
      inSectors(range),
      upToDatePeers,
      (theirs) => take([...theirs].map(([peer, bytes]) => [nameOf(peer), bytes])),
      true,
    );
  }
  private readOwn(backing: BackingDevice, range: Range, into: Uint8Array, done: CopyDone): void {
    readOwnCopy(
      backing,
      range.offset / 512,
      into,
      (bytes) => {
        if (bytes === undefined) handleReadError(this.device, backing, inSectors(range));
        done(bytes);
      },
      true,
    );
  }
  /** The end of the hole that all UpToDate disks have from `offset` on. `done` is called at once if a peer cannot be asked. */
  findData(offset: number, done: (found: number) => void): void {
    const [peers, backing] = [upToDatePeers(this.device), upToDateBacking(this.device)];
    if (!allOfSome(peers, knowsBadBlocks)) return done(offset);
    const found: number[] = [];
    const take = (at: number): void => {
      if (found.push(at) === peers.length + (backing ? 1 : 0)) done(Math.max(offset, Math.min(...found)));
    };
    for (const peer of peers) findPeerData(peer, offset / 512, take);
    backing?.hold();
    backing?.seekData(offset, 'data', (at) => {
      take(at);
      backing.release();
    });
  }
  /** Writes to our disk alone. A watch must have seen no change there up to this input. */
  rewriteOwn(offset: number, data: Uint8Array, done: (error: ErrnoCode) => void): void {
    const backing = upToDateBacking(this.device);
    if (backing === undefined) done(Errno.EAGAIN);
    else rewriteOwnCopy(this.device, backing, offset / 512, data, done);
  }

  /** Our disk was filled from one of several, and has not been compared with all from this byte on. */
  get uncomparedFrom(): number | undefined {
    const record = this.device.backing?.superblock.copyRecord;
    return record && record.comparedUpTo * 512;
  }
  /** By host: the hosts whose data its disk has copied at this place, without a comparison since. */
  copiedAt(offset: number): ReadonlyMap<string, readonly string[]> {
    const { backing, peerDevices, resource } = this.device;
    const nodes = [
      { name: this.ownName, id: resource.nodeId, record: backing?.superblock.copyRecord },
      ...peerDevices.map((peer) => ({
        name: nameOf(peer),
        id: peer.peerNodeId,
        record: peer.session.reportedCopyRecord,
      })),
    ];
    const namesIn = (sources: number): string[] =>
      nodes.filter(({ id }) => (sources >>> id) % 2 === 1).map(({ name }) => name);
    return new Map(
      nodes.flatMap(({ name, record }) =>
        record && offset / 512 >= record.comparedUpTo ? [[name, namesIn(record.sources)] as const] : [],
      ),
    );
  }
  /** All disks, with none missing, hold the same in this range. */
  noteEqual(range: Range): void {
    const { device } = this;
    noteFoundEqual(device, inSectors(range));
    for (const { session, connection } of upToDatePeers(device).filter(knowsBadBlocks))
      if (session.reportedCopyRecord)
        connection.link.sendData({ type: 'P_FOUND_EQUAL', volume: device.vnr, ...inSectors(range) });
  }
  /** The majority has other data than these hosts. A kernel module cannot be told. */
  noteDamaged(range: Range, hosts: readonly string[]): void {
    const { device } = this;
    if (hosts.includes(this.ownName)) noteDamaged(device, inSectors(range));
    for (const peer of upToDatePeers(device).filter(knowsBadBlocks))
      if (hosts.includes(nameOf(peer)))
        peer.connection.link.sendData({ type: 'P_FOUND_DAMAGED', volume: device.vnr, ...inSectors(range) });
  }

  /** The disks differ, and no majority decides. A kernel module cannot be told. */
  noteDisputed(range: Range): void {
    const { device } = this;
    noteDisputed(device, inSectors(range));
    for (const { connection } of upToDatePeers(device).filter(knowsBadBlocks))
      connection.link.sendData({ type: 'P_FOUND_DISPUTED', volume: device.vnr, ...inSectors(range) });
  }

  /**
   * The connected peers that take notes (`HostSettings.onScrubNote`). `session` is another object with each connection. A
   * diskless node announces no flags: it gets notes once it has sent one.
   */
  get noteTakers(): { readonly session: object; send(note: Uint8Array): void }[] {
    const { peerDevices, vnr: volume } = this.device;
    return peerDevices
      .filter((peer) => isConnected(peer.connection) && (knowsBadBlocks(peer) || peer.session.scrubNotes > 0))
      .map(({ session, connection }) => ({
        session,
        send: (note) => connection.link.sendData({ type: 'P_SCRUB_NOTE', volume, note }),
      }));
  }
}

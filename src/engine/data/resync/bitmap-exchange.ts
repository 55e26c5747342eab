/** Sending and receiving a slot of the bitmap before a resync (engine.md 12.1). */
import { DiskState, ReplicationState, replicationStateName } from '../../../contract/states';
import {
  type BitmapPiece,
  BitmapReceiver,
  BitmapSender,
  type BitmapSink,
  type BitmapSource,
  type BitmapStatistics,
} from '../../../wire/bitmap-transfer';
import { currentUuidOf } from '../../facts/data-trust';
import { actsAsEstablished, isConnected } from '../../facts/derived';
import { reportsUuid } from '../../model/lineage';
import { logLine } from '../../model/object-log';
import { type PeerDevice } from '../../model/objects';
import { type HandlerResult, peerFault, reconnect, reconnectBecause } from '../../model/packet-handler';
import { backingWithSlot } from '../../out-of-sync/bitmap-slot';
import { setAllBitsForOthers } from '../../out-of-sync/set-bits';
import { awaitsNewSize, restartBitmapExchange } from '../../size/undecided-resize';
import { startResync, watchDecision } from './resync-start';
import { awaitSmallerResync, smallerResyncs } from './smaller-resync';

/** The peer's slot as the wire codecs see it. Byte offsets are multiples of 8. */
function slotView(peerDevice: PeerDevice): (BitmapSource & BitmapSink) | undefined {
  const bitmap = backingWithSlot(peerDevice)?.bitmap;
  if (bitmap === undefined) return undefined;
  const slot = peerDevice.bitmapSlot;
  return {
    bits: bitmap.bits,
    nextSet(from) {
      const bit = bitmap.findNext(slot, from);
      return bit < 0 ? bitmap.bits : bit;
    },
    nextClear: (from) => bitmap.findNextClear(slot, from),
    setRange: (from, to) => bitmap.setBits(slot, from, to),
    readBytes(byteOffset, into) {
      const view = new DataView(into.buffer, into.byteOffset, into.byteLength);
      for (let at = 0; at + 4 <= into.length; at += 4)
        view.setUint32(at, bitmap.slotWord(slot, (byteOffset + at) / 4), true);
    },
    mergeBytes(byteOffset, bytes) {
      const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
      for (let at = 0; at + 4 <= bytes.length; at += 4)
        bitmap.orSlotWord(slot, (byteOffset + at) / 4, view.getUint32(at, true));
    },
  };
}

function logStatistics(
  peer: PeerDevice,
  direction: 'send' | 'receive',
  bits: number,
  s: BitmapStatistics,
): void {
  const total = s.plainBytes + s.rleBytes;
  const packets = Math.ceil(bits / 64 / 510) + 1;
  const plain = packets * 16 + (bits + 7) / 8;
  const saved = Math.max(0, Math.floor(1000 - (1000 * total) / plain));
  const sizes = `plain ${s.plainBytes}(${s.plainPackets}), RLE ${s.rleBytes}(${s.rlePackets}), total ${total}`;
  const compression = `compression: ${Math.floor(saved / 10)}.${saved % 10}%`;
  logLine(peer, 'info', `${direction} bitmap stats [Bytes(packets)]: ${sizes}; ${compression}`);
}

/** Sends the whole slot; nothing else comes between on the data stream. */
export function sendBitmap(peerDevice: PeerDevice): void {
  const { connection, device } = peerDevice;
  const source = slotView(peerDevice);
  if (source === undefined || !isConnected(connection)) return;
  if (awaitsNewSize(device)) return void restartBitmapExchange(peerDevice);
  const options = { protocol: connection.agreedProtocol, useRle: connection.options.useRle };
  const sender = new BitmapSender(source, options);
  for (let piece = sender.next(); piece !== null; piece = sender.next())
    connection.link.sendData({ ...piece, volume: device.vnr });
  logStatistics(peerDevice, 'send', source.bits, sender.statistics);
}

/** One packet of the peer's bitmap. */
export function receiveBitmapPiece(peerDevice: PeerDevice, piece: BitmapPiece): HandlerResult {
  const { session, connection, device } = peerDevice;
  if (device.backing === undefined || device.now.disk < DiskState.Negotiating) {
    // The bitmap was meant for our disk, which has failed meanwhile; the peer is about to learn that.
    session.peerBitmap.endTransfer();
    return 'ok';
  }
  if (awaitsNewSize(device)) return restartBitmapExchange(peerDevice);
  const sink = slotView(peerDevice);
  if (sink === undefined)
    return peerFault(peerDevice, 'bad-bitmap', 'No bitmap allocated in receive_bitmap()!');
  // Bits that only a sync source has would stay after the resync.
  const blockFactor = peerDevice.now.repl === ReplicationState.WFBitMapT ? peerDevice.sizes.bitmapFactor : 1;
  const receiver = session.peerBitmap.receiverOr(
    () => new BitmapReceiver(sink, connection.agreedProtocol, blockFactor),
  );
  const result = receiver.take(piece);
  if (result === 'more') return 'ok';
  session.peerBitmap.endTransfer();
  if (result !== 'done') return peerFault(peerDevice, 'bad-bitmap', result.reason);
  logStatistics(peerDevice, 'receive', sink.bits, receiver.statistics);
  received(peerDevice);
  return 'ok';
}

function received(peerDevice: PeerDevice): void {
  const { session, now } = peerDevice;
  if (session.peerBitmap.isReceived)
    return logLine(peerDevice, 'info', 'Received bitmap more than once; ignoring');
  if (now.repl === ReplicationState.WFBitMapS) {
    session.peerBitmap.accept();
    startResync(peerDevice, 'source');
  } else if (now.repl === ReplicationState.WFBitMapT) {
    session.peerBitmap.accept();
    const stands = watchDecision(peerDevice);
    const isStillDue = (): boolean => stands() && peerDevice.now.repl === ReplicationState.WFBitMapT;
    awaitSmallerResync(peerDevice, () => {
      if (isStillDue()) persistThenAnswer(peerDevice, isStillDue);
    });
  } else {
    const state = replicationStateName(now.repl);
    logLine(peerDevice, 'info', `unexpected repl_state (${state}) in receive_bitmap`);
    if (actsAsEstablished(now.repl)) compareAgainIfItWaits(peerDevice);
    // A kernel module leaves Ahead this way, too.
    if (now.repl === ReplicationState.Behind) reconnect(peerDevice.connection);
  }
}

/** Time for the peer to learn by itself that no resync is due, for example because another source was faster. */
const PATIENCE_MILLISECONDS = 3000;

/**
 * Reconnects if the peer keeps waiting for a bitmap that we will not send, because the UUIDs changed while they were in transit. The kernel
 * module lets it wait forever.
 */
function compareAgainIfItWaits(peerDevice: PeerDevice): void {
  const { connection, resource } = peerDevice;
  const { scope } = connection.io;
  resource.after(PATIENCE_MILLISECONDS, () => {
    const { session, now } = peerDevice;
    if (session.lastReplState !== ReplicationState.WFBitMapS || scope.isOver) return;
    // We may have asked for a resync since, but the peer does not send its bitmap twice.
    const waitsToo = now.repl === ReplicationState.WFBitMapT && session.peerBitmap.isAwaited;
    if (waitsToo || actsAsEstablished(now.repl))
      reconnectBecause(peerDevice, 'The peer waits for our bitmap in vain');
  });
}

/**
 * The merged bitmap is written before we reply: the source's bits must be able to survive our crash before the first block is overwritten
 * and acknowledged. So must our bits for third nodes, or one with our old UUID would be treated as having the overwritten blocks.
 */
function persistThenAnswer(peerDevice: PeerDevice, isStillDue: () => boolean): void {
  const { backing } = peerDevice.device;
  if (backing === undefined) return;
  setAllBitsForOthers(peerDevice, backing.bitmap, smallerResyncs(peerDevice));
  if (hasOurCurrentUuid(peerDevice)) backing.bitmap.noteReplaced(peerDevice.bitmapSlot);
  backing.writeAll((error) => {
    if (error !== 0 || !isStillDue()) return;
    sendBitmap(peerDevice);
    startResync(peerDevice, 'target');
  });
}

/** *In commit* of StartingSyncS/T. Any later, another source could end its resync before these bits are set. */
export function setFullSyncBits({ device, bitmapSlot, next }: PeerDevice): void {
  if (next.repl === ReplicationState.StartingSyncT) device.backing?.bitmap.setEverything();
  else if (bitmapSlot >= 0) device.backing?.bitmap.setAll(bitmapSlot);
}
/** Stores those bits, then starts the resync without an exchange. */
export function startFullSync(peerDevice: PeerDevice, starting: ReplicationState): void {
  const side = starting === ReplicationState.StartingSyncS ? 'source' : 'target';
  peerDevice.device.backing?.writeAll((error) => {
    if (error === 0 && peerDevice.now.repl === starting) startResync(peerDevice, side);
  });
}

/** A reconciliation does not count: it copies a lost Primary's writes, which that Primary has (engine.md 5.13). */
const hasOurCurrentUuid = (peer: PeerDevice): boolean =>
  peer.reconciliation !== 'resync' && reportsUuid(peer, currentUuidOf(peer.device));

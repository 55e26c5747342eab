/** The engine in the place of one node of a recording with DRBD 8.4. */
import { ReplicationState } from '../../../src/contract/states';
import { SYNC_UUID_STEP } from '../../../src/engine/drbd84/compare-uuids';
import { type Host } from '../../../src/engine/host';
import { withoutPrimaryBit } from '../../../src/engine/model/lineage';
import { createNeededUuid } from '../../../src/engine/uuid/create-needed-uuid';
import { UUID_JUST_CREATED } from '../../../src/metadata/superblock-flags';
import { type Stream } from '../../../src/wire/packet-table';
import { DP, ID_SYNCER_HALF, type Packet } from '../../../src/wire/packets';
import { type Dialect, type Replay, replayEvents } from '../hosts/one-sided-player';
import { operationsOf, type RecordedOperation } from '../hosts/recorded-commands';
import { type RecordedEvent, recordedEvents } from '../hosts/recorded-events';
import { comparable } from '../hosts/recorded-packets';
import { Commands84 } from './recorded-commands';
import { eventsFor } from '../hosts/events-for-node';

/** The block layer of the recorded kernels cut larger writes. */
const LARGEST_WRITE = 512 * 1024;

const ACKS: readonly Packet['type'][] = ['P_BARRIER_ACK', 'P_RECV_ACK', 'P_WRITE_ACK', 'P_RS_WRITE_ACK'];

const isResyncAck = (packet: Packet): boolean =>
  packet.type === 'P_RS_WRITE_ACK' && packet.idHigh === ID_SYNCER_HALF && packet.idLow === ID_SYNCER_HALF;

/**
 * Where an epoch ends is up to the Primary, and a barrier ack counts its writes: the engine's writes and barriers get acks made to measure. So do its
 * resync requests with `servesResync`, where their sizes follow the clock.
 */
class Dialect84 implements Dialect {
  readonly agreed = { protocol: 101, features: 0xf };
  readonly keepsResolver = true;
  readonly uuids: bigint[];
  private readonly commands: Commands84;
  private epochWrites = 0;

  constructor(
    node: string,
    events: readonly RecordedEvent[],
    private readonly servesResync: boolean,
  ) {
    this.commands = new Commands84(node);
    this.uuids = ownUuids(events, node);
  }

  operationsOf(line: string): RecordedOperation[] {
    return operationsOf(this.commands.translate(line)).map((operation) =>
      operation.kind === 'write' && operation.pieces.some(({ length }) => length > LARGEST_WRITE)
        ? {
            ...operation,
            together: true,
            pieces: operation.pieces.flatMap((piece) => [
              piece.subarray(0, LARGEST_WRITE),
              piece.subarray(LARGEST_WRITE),
            ]),
          }
        : operation,
    );
  }

  comparable(packet: Packet): string {
    if (packet.type === 'P_CONNECTION_FEATURES') return packet.type;
    if (packet.type !== 'P_UUIDS') return comparable(packet).replace(/ v-1\b/, ' v0');
    // Nobody reads the lowest bit of a former UUID.
    return comparable({
      ...packet,
      history0: withoutPrimaryBit(packet.history0),
      history1: withoutPrimaryBit(packet.history1),
    });
  }

  isLeftOut(packet: Packet, isOwn: boolean): boolean {
    if (isResyncAck(packet) || packet.type === 'P_RS_DATA_REQUEST') return isOwn && this.servesResync;
    if (packet.type === 'P_RS_DATA_REPLY') return !isOwn && this.servesResync;
    return isOwn ? packet.type === 'P_BARRIER' : ACKS.includes(packet.type);
  }

  answer(packet: Packet): readonly [Stream, Packet] | undefined {
    if (packet.type === 'P_CONNECTION_FEATURES') this.epochWrites = 0;
    if (packet.type === 'P_DATA' || packet.type === 'P_TRIM') {
      this.epochWrites++;
      const size = packet.type === 'P_DATA' ? packet.data.length : packet.size;
      const isAwaited = (packet.flags & (DP.SEND_WRITE_ACK | DP.SEND_RECEIVE_ACK)) !== 0;
      const type = packet.flags & DP.MAY_SET_IN_SYNC ? 'P_RS_WRITE_ACK' : 'P_WRITE_ACK';
      return isAwaited ? ['control', { ...packet, type, size }] : undefined;
    }
    if (packet.type === 'P_RS_DATA_REQUEST' && this.servesResync)
      return [
        'data',
        { ...packet, type: 'P_RS_DATA_REPLY', sequence: 0, flags: 0, data: new Uint8Array(packet.size) },
      ];
    if (packet.type !== 'P_BARRIER') return undefined;
    const setSize = this.epochWrites;
    this.epochWrites = 0;
    return ['control', { ...packet, type: 'P_BARRIER_ACK', setSize }];
  }

  /** A Primary of DRBD 8.4 creates its new current UUID when it is alone; ours waits for a write. */
  catchUp({ minors }: Host): void {
    for (const device of minors.values()) {
      const isAlone = device.peerDevices.every(({ now }) => now.repl === ReplicationState.Off);
      if (isAlone && device.newUuid.isNeeded && !device.resource.isSuspended) createNeededUuid(device);
    }
  }
}

/** The UUIDs that `node` made up. The engine also makes up a bitmap UUID for a first sync, from which that of the resync follows. */
function ownUuids(events: readonly RecordedEvent[], node: string): bigint[] {
  const own: bigint[] = [];
  const known = new Set([0n, UUID_JUST_CREATED]);
  const firstSyncs = new Map<number, number>();
  for (const event of events) {
    if (event.kind !== 'packet') continue;
    const { packet, by } = event;
    if (packet.type !== 'P_UUIDS' && packet.type !== 'P_SYNC_UUID') continue;
    const uuid = packet.type === 'P_UUIDS' ? packet.current : packet.uuid;
    const isNew = !known.has(withoutPrimaryBit(uuid));
    known.add(withoutPrimaryBit(uuid));
    if (!isNew || by !== node) continue;
    const before = BigInt.asUintN(64, uuid - SYNC_UUID_STEP);
    const first = firstSyncs.get(packet.volume);
    firstSyncs.delete(packet.volume);
    if (packet.type === 'P_SYNC_UUID' && first !== undefined) own[first] = before;
    else if (packet.type === 'P_UUIDS' && packet.bitmap === UUID_JUST_CREATED) {
      if (packet.dirtyBits > 0) firstSyncs.set(packet.volume, own.length);
      own.push(0x100n, uuid);
    } else if (!known.has(withoutPrimaryBit(before))) own.push(uuid);
  }
  return own;
}

/** What the relay has reset is not among the ends of streams. */
function withResets(event: RecordedEvent, to: string): RecordedEvent[] {
  if (event.kind !== 'command' || event.node !== 'relay') return [event];
  const by = to === 'a' ? 'b' : 'a';
  return [{ kind: 'end', t: event.t, by, to, stream: 'data', reset: true }];
}

/** `run`: a folder of fixtures/wire. */
export function replay84(run: string, node: string, servesResync = false): Replay {
  const events = eventsFor(
    node,
    recordedEvents(run).flatMap((event) => withResets(event, node)),
  );
  return replayEvents(node, events, new Dialect84(node, events, servesResync));
}

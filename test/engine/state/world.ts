/** Hand-built objects for tests of the state side: what disks and peers would get is recorded. */

import { crc32c } from 'node:zlib';
import {
  deviceOptions,
  diskOptions,
  netOptions,
  peerDeviceOptions,
  resourceOptions,
} from '../../../src/engine/options';
import { type Packet } from '../../../src/wire/packets';
import { type Host } from '../../../src/engine/host';
import { Connection, Device, PeerDevice, Resource } from '../../../src/engine/model/objects';
import { type BackingDevice } from '../../../src/engine/disk/backing-device';
import { type EnginePorts, type Scheduler, type Task } from '../../../src/engine/ports';
import { logPrefix } from '../../../src/engine/model/object-log';
import { type PeerUuids } from '../../../src/engine/model/peer-uuids';
import { freshSuperblock09 } from '../../../src/metadata/superblock-09';
import { PeerFlag } from '../../../src/metadata/superblock-flags';
import { type ConnectionState, type DiskState, type ReplicationState } from '../../../src/contract/states';
import { DifferingBlocks } from '../../../src/engine/bitmap/differing-blocks';
import { DeviceBitmap } from '../../../src/engine/bitmap/device-bitmap';
import { createHost } from '../../../src/engine/create-host';
import { type LoggedObject } from '../../../src/engine/model/object-log';
import { type HostState } from '../../../src/engine/model/objects';
import { type DiskWaiter } from '../../../src/engine/ports';

const noop = (): void => undefined;

export class World {
  /** What was sent to peers or asked of disks, as `name(object, ...)`. */
  readonly calls: string[] = [];
  readonly log: string[] = [];
  readonly packets: Packet[] = [];
  private readonly tasks: Task[] = [];
  time = 0;
  nextRandom = 0x1000n;
  readonly host: Host;

  constructor() {
    this.host = createHost(this.ports(), { nodeName: 'alpha' });
    Object.assign(this.host.settings, { onViolation: undefined });
    for (const name of ['startReceiver', 'endAttempt', 'resumeReading', 'newCurrentUuidSettled'] as const)
      this.host.actions[name] = (on: LoggedObject) => this.note(name, on);
    worlds.set(this.host, this);
  }

  /** Runs everything that was put off. */
  settle(): void {
    for (let left = 10_000; this.tasks.length > 0; left--) {
      if (left === 0) throw new Error(`no end of tasks: ${this.log.slice(-4).join('; ')}`);
      this.tasks.shift()?.run();
    }
  }

  private ports(): EnginePorts {
    const scheduler: Scheduler = {
      now: () => this.time,
      wallClock: () => this.time,
      after: () => ({ cancel: noop }),
      soon: (task) => void this.tasks.push(task),
    };
    const refuse = (what: string) => (): never => {
      throw new Error(`${what} is not part of this world`);
    };
    return {
      scheduler,
      random: {
        fill: refuse('fill'),
        u64: () => (this.nextRandom += 0x1000n),
        identity: () => 1,
        below: (limit) => limit - 1,
      },
      disks: { open: refuse('disks') },
      network: { listen: refuse('network'), connect: refuse('network') },
      digests: { crc32c, hash: () => undefined, hmac: () => undefined },
      helpers: { program: 'drbdadm', run: (command) => void this.calls.push(`helper(${command})`) },
      log: { write: (level, line) => void this.log.push(level === 'info' ? line : `${level}: ${line}`) },
    };
  }

  note(name: string, on: LoggedObject, ...more: readonly string[]): void {
    this.calls.push(`${name}(${[logPrefix(on).replace(/^drbd |: $/g, ''), ...more].join(', ')})`);
  }
  /** Completes in a task, without an error. */
  complete(waiter: DiskWaiter | undefined): void {
    this.tasks.push({ run: () => waiter?.onDiskDone(0) });
  }
}

const worlds = new WeakMap<HostState, World>();

/** Like T, but its readonly fields may be given at once. */
export interface Shape {
  /** Names of peers; node ids 1, 2, ... in this order. */
  readonly peers?: readonly string[];
  readonly volumes?: number;
  readonly resource?: Parameters<typeof resourceOptions>[0];
  readonly net?: Parameters<typeof netOptions>[0];
}

/** Resource `r0` on node 0. */
export function buildResource(world: World, shape: Shape = {}): Resource {
  const options = resourceOptions(shape.resource ?? {});
  const resource = new Resource(world.host, 'r0', 0, options);
  world.host.resources.set('r0', resource);
  for (let vnr = 0; vnr < (shape.volumes ?? 1); vnr++) {
    const device = new Device(resource, vnr, vnr, deviceOptions({}));
    resource.devices.push(device);
    world.host.minors.set(vnr, device);
  }
  (shape.peers ?? ['bob']).forEach((name, index) => {
    const connection = new Connection(resource, index + 1, name, netOptions(shape.net ?? {}));
    connection.agreedProtocol = 124;
    Object.defineProperty(connection.link, 'up', { value: true });
    connection.link.sendData = connection.link.sendControl = (packet) => {
      world.packets.push(packet);
      world.note(packet.type, connection);
    };
    resource.connections.push(connection);
    for (const device of resource.devices) {
      const peerDevice = new PeerDevice(device, connection, peerDeviceOptions({}));
      device.peerDevices.unshift(peerDevice);
      connection.peerDevices.push(peerDevice);
    }
  });
  return resource;
}

export const firstDevice = (resource: Resource, vnr = 0): Device => {
  const device = resource.volume(vnr);
  if (!device) throw new Error(`no volume ${vnr}`);
  return device;
};
export const connectionNamed = (resource: Resource, name: string): Connection => {
  const connection = resource.connections.find((candidate) => candidate.name === name);
  if (!connection) throw new Error(`no connection ${name}`);
  return connection;
};
export const peerDeviceNamed = (resource: Resource, name: string, vnr = 0): PeerDevice => {
  const peerDevice = connectionNamed(resource, name).peerDevice(vnr);
  if (!peerDevice) throw new Error(`no peer device ${name}/${vnr}`);
  return peerDevice;
};

/** Gives the device meta-data with a bitmap slot per configured peer. */
export function attachBacking(device: Device, disk: DiskState, currentUuid = 4n): BackingDevice {
  const superblock = freshSuperblock09(3);
  superblock.nodeId = device.resource.nodeId;
  superblock.currentUuid = currentUuid;
  for (const peerDevice of device.peerDevices) {
    const slot = superblock.peers[peerDevice.peerNodeId];
    if (!slot || !peerDevice.options.bitmap) continue;
    peerDevice.bitmapSlot = peerDevice.peerNodeId - 1;
    slot.bitmapIndex = peerDevice.bitmapSlot;
    slot.flags = (PeerFlag.HAVE_BITMAP | PeerFlag.NODE_EXISTS | PeerFlag.DEVICE_SEEN) >>> 0;
  }
  const world = worlds.get(device.resource.host);
  const recorded =
    (name: string) =>
    (onDiskDone?: (error: number) => void): void => {
      world?.note(name, device);
      world?.complete(onDiskDone && { onDiskDone });
    };
  const backing = {
    superblock,
    attachedUuid: currentUuid,
    bases: [],
    bitmap: new DeviceBitmap(65536, 3, 4096),
    differing: new DifferingBlocks(superblock, 0),
    dataDisk: { blockSize: 512, path: '/disk', dropCache: noop },
    activityLog: { abort: noop, inUse: () => false, updatesDisabled: false },
    bitmapWriter: { writeDirty: recorded('writeBitmap') },
    superblockWriter: {
      followBitmap: noop,
      get durable() {
        return { ...superblock, absent: 0n };
      },
    },
    markDirty: noop,
    storeDiffering: noop,
    syncSuperblock: recorded('syncMetadata'),
    writeSuperblock: recorded('syncMetadata'),
    writeAll: recorded('writeAll'),
    whenIdle: () => world?.note('whenIdle', device),
    slotOf: (node: number) => superblock.peers[node]?.bitmapIndex ?? -1,
  } as unknown as BackingDevice;
  device.backing = backing;
  device.exposedUuid = currentUuid === 4n ? 0n : currentUuid;
  device.diskOptions = diskOptions({});
  device.now.disk = disk;
  device.next.disk = disk;
  return backing;
}

/** Puts a peer device and its connection into a committed state without a transaction. */
export function place(
  peerDevice: PeerDevice,
  cstate: ConnectionState,
  repl: ReplicationState,
  pdsk: DiskState,
): void {
  for (const side of ['now', 'next'] as const) {
    peerDevice.connection[side].cstate = cstate;
    if (cstate === 9) peerDevice.connection[side].peerRole = 2;
    peerDevice[side].repl = repl;
    peerDevice[side].pdsk = pdsk;
  }
}

export function peerUuids(currentUuid: bigint, flags = 0n): PeerUuids {
  return {
    currentUuid,
    bitmapUuids: new Array<bigint>(32).fill(0n),
    historyUuids: new Array<bigint>(32).fill(0n),
    dirtyBits: 0,
    flags,
    nodeMask: 0n,
    knownNodes: 0n,
  };
}

/** The first `bits` blocks are out of sync for that peer, and no others. */
export function setBits({ device, bitmapSlot }: PeerDevice, bits: number): void {
  device.backing?.bitmap.clearAll(bitmapSlot);
  device.backing?.bitmap.setBits(bitmapSlot, 0, bits);
}

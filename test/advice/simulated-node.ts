/** A simulated host as an administrator meets it: a configuration, commands, a program that writes, and what `why` would collect. */
import { Journal } from '../../src/control/channel/journal';
import { isSuccess } from '../../src/control/contract/codes';
import { type ControlReply, type ControlRequest } from '../../src/control/contract/requests';
import { type ResourceSnapshot, toHex64 } from '../../src/control/contract/snapshot';
import { type ConfiguredVolume, type HostState } from '../../src/control/diagnosis/host-state';
import { handleRequest } from '../../src/engine/admin/handle-request';
import { type ExportedDevice, type Opener } from '../../src/engine/application-io';
import { createHost } from '../../src/engine/create-host';
import { type Host } from '../../src/engine/host';
import { INDEX_INTERNAL } from '../../src/metadata/layout';
import { DeviceFlag } from '../../src/metadata/superblock-flags';
import { type DiskOptions, type NetOptions, type ResourceOptions } from '../../src/options/option-values';
import {
  createMetadata,
  diskSizeFor,
  type MetadataPlace,
  readSuperblock,
} from '../../src/simulation/metadata-tool';
import { type SimulatedHost } from '../../src/simulation/world/simulated-host';
import { type World } from '../../src/simulation/world/world';
import { type DiskTrouble, troubledDisks } from './troubled-disks';

export const RESOURCE = 'r0';
export const BLOCK = 4096;
export const BLOCKS = 64;
export const NAMES = ['alpha', 'beta', 'gamma', 'delta'] as const;

export interface Layout {
  readonly hosts: number;
  /** The first so many hosts have disks. */
  readonly disks: number;
  readonly volumes: readonly number[];
  readonly resource: ResourceOptions;
  readonly net: NetOptions;
  readonly disk?: DiskOptions;
  /** Of the fence-peer handler. */
  readonly fenceExitCode?: number;
}

export const diskPath = (volume: number): string => `/dev/disk${volume}`;
export const addressOf = (nodeId: number): string => `10.0.0.${nodeId + 1}`;

export class SimulatedNode {
  readonly name: string;
  readonly machine: SimulatedHost;
  readonly hasDisk: boolean;
  /** By volume. */
  readonly openers = new Map<number, Opener>();
  readonly diskTrouble: DiskTrouble = { kind: undefined };
  /** Writes of this host's program that have not been flushed yet. */
  readonly waiting = new Set<number>();
  failedWrites = 0;
  private readers: Opener[] = [];
  private readonly devices = new Map<number, ExportedDevice>();
  private engine: Host | undefined;
  private journal = new Journal();

  constructor(
    readonly world: World,
    readonly layout: Layout,
    readonly nodeId: number,
  ) {
    this.name = NAMES[nodeId] ?? '';
    this.hasDisk = nodeId < layout.disks;
    this.machine = world.addHost(this.name, [addressOf(nodeId)]);
    this.machine.onStopped = () => this.forgetPrograms();
    this.machine.helperScript = ({ command }) =>
      command === 'fence-peer' ? { exitCode: layout.fenceExitCode ?? 1, takes: 5 } : undefined;
    for (const volume of this.diskVolumes) {
      this.machine.addDisk(diskPath(volume), diskSizeFor((BLOCKS * BLOCK) / 512, layout.hosts - 1));
      createMetadata(this.disk(volume), layout.hosts - 1);
    }
  }
  get diskVolumes(): readonly number[] {
    return this.hasDisk ? this.layout.volumes : [];
  }
  get peerIds(): readonly number[] {
    return NAMES.slice(0, this.layout.hosts).flatMap((_, id) => (id === this.nodeId ? [] : [id]));
  }
  disk(volume: number): MetadataPlace {
    return { medium: this.machine.medium(diskPath(volume)), index: INDEX_INTERNAL };
  }
  get snapshot(): ResourceSnapshot | undefined {
    return this.machine.alive ? this.engine?.snapshots(RESOURCE)[0] : undefined;
  }

  private get wallClock(): number {
    return this.engine?.ports.scheduler.wallClock() ?? 0;
  }

  /** The machine and its daemon; the resource is not up yet. */
  boot(): void {
    if (this.machine.alive) return;
    const ports = this.machine.start();
    const journal = (this.journal = new Journal(() => ports.scheduler.wallClock()));
    const write: typeof ports.log.write = (level, line) => {
      ports.log.write(level, line);
      journal.addLine(level, line);
    };
    const exportListener = {
      onDeviceAppeared: (device: ExportedDevice) => void this.devices.set(device.volume, device),
      onDeviceResized: () => undefined,
      onDeviceGone: () => undefined,
    };
    const disks = troubledDisks(ports.disks, this.diskTrouble, ports.scheduler);
    this.machine.input(
      () =>
        (this.engine = createHost(
          { ...ports, disks, log: { write } },
          { nodeName: this.name, exportListener },
        )),
    );
  }

  /** Waits for the answer as long as the tools do. The code of a refusal; 0 for success. */
  ask(request: ControlRequest): number {
    const { engine, journal, world } = this;
    if (engine === undefined || !this.machine.alive) return NaN;
    const asked = this.wallClock;
    let reply: ControlReply | undefined;
    const answer = (given: ControlReply): void => journal.addRequest(request, (reply = given), asked);
    this.machine.input(() => handleRequest(engine, request, answer));
    world.runUntil(() => reply !== undefined, 120_000, 5);
    return reply === undefined ? NaN : isSuccess(reply.code) ? 0 : reply.code;
  }

  /** A write and a flush, by a program that keeps the device open. */
  write(volume: number, block: number, bytes: Uint8Array, onFlushed: () => void): void {
    const end = (error: number): void => {
      if (!this.waiting.delete(block)) return;
      if (error === 0) onFlushed();
      else this.failedWrites++;
    };
    const submit = (opener: Opener): void => {
      this.waiting.add(block);
      opener.write(block * BLOCK, bytes, false, {
        onIoDone: (error) => {
          if (error === 0 && this.openers.get(volume) === opener) opener.flush({ onIoDone: end });
          else end(error);
        },
      });
    };
    const onOpened = (opener: Opener): void => {
      if (this.openers.has(volume)) return opener.close();
      this.openers.set(volume, opener);
      submit(opener);
    };
    const opener = this.openers.get(volume);
    this.machine.input(() => {
      if (opener !== undefined) submit(opener);
      else
        this.devices
          .get(volume)
          ?.open({ command: 'writer', pid: 1 }, true, false, { onOpened, onOpenFailed: () => undefined });
    });
    this.world.run(20);
  }
  /** A program that opens the device for reading, and keeps it open. */
  startReader(volume = 0): void {
    if (this.snapshot === undefined) return;
    const waiter = {
      onOpened: (opener: Opener) => void this.readers.push(opener),
      onOpenFailed: () => undefined,
    };
    this.machine.input(() =>
      this.devices.get(volume)?.open({ command: 'reader', pid: 2 }, false, true, waiter),
    );
    this.world.run(20);
  }
  private forgetPrograms(): void {
    this.openers.clear();
    this.waiting.clear();
    this.readers = [];
  }
  stopPrograms(): void {
    const openers = [...this.openers.values(), ...this.readers];
    this.forgetPrograms();
    if (this.machine.alive) this.machine.input(() => openers.forEach((opener) => opener.close()));
    this.world.run(20);
  }

  stored(volume: number): NonNullable<ConfiguredVolume['stored']> {
    if (this.machine.faults(diskPath(volume)).readError > 0) return 'unreadable';
    const superblock = readSuperblock(this.disk(volume));
    if ('defect' in superblock) return 'no-meta-data';
    return {
      current: toHex64(superblock.currentUuid),
      bitmap: superblock.peers.map(({ bitmapUuid }) => toHex64(bitmapUuid)),
      history: superblock.historyUuids.map(toHex64),
      isConsistent: (superblock.flags & DeviceFlag.CONSISTENT) !== 0,
    };
  }
  get state(): HostState {
    const { snapshot: resource, layout, hasDisk, nodeId } = this;
    const hosts = NAMES.slice(0, layout.hosts).map((name, id) => ({ name, nodeId: id }));
    const isAttached = (volume: number): boolean =>
      resource?.devices.some((one) => one.volume === volume && one.disk) === true;
    const volumes = layout.volumes.map((volume) => ({
      volume,
      hasDisk,
      ...(hasDisk && !isAttached(volume) && { stored: this.stored(volume) }),
    }));
    return {
      name: RESOURCE,
      host: this.name,
      resource,
      events: this.journal.of(RESOURCE, layout.volumes),
      facts: this.engine?.facts(RESOURCE)[0],
      openers: this.engine?.openers(),
      at: this.wallClock,
      configured: { nodeId, hosts, peers: hosts.filter((host) => host.nodeId !== nodeId), volumes },
    };
  }
}

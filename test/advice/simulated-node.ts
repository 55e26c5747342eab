/** A simulated host as an administrator meets it: a configuration, commands, a program that writes, and what `why` would collect. */
import { eventInText } from '../../src/drbdadm/report/event-in-text';
import { Journal } from '../../src/host-files/journal';
import { isSuccess } from '../../src/contract/codes';
import { type ControlReply, type ControlRequest } from '../../src/contract/requests';
import { type ResourceSnapshot, toHex64 } from '../../src/contract/snapshot';
import { type ConfiguredVolume, type HostState } from '../../src/diagnosis/host-state';
import { type Opener } from '../../src/engine/application-io';
import { type Host } from '../../src/engine/host';
import { DeviceFlag } from '../../src/metadata/superblock-flags';
import { type DiskOptions, type NetOptions, type ResourceOptions } from '../../src/options/option-values';
import { type EnginePorts } from '../../src/engine/ports';
import { handleRequest } from '../../src/engine/admin/handle-request';
import { type Cluster } from '../../src/simulation/cluster/cluster';
import { type NodeLayout } from '../../src/simulation/cluster/layout';
import { Node } from '../../src/simulation/cluster/node';
import { type NodeDisk } from '../../src/simulation/cluster/node-disk';

import { readSuperblock } from '../../src/simulation/metadata-tool';
import { type DiskTrouble, troubledDisks } from './troubled-disks';

export const RESOURCE = 'r0';
export const BLOCK = 4096;
export const BLOCKS = 64;
export const NAMES = ['alpha', 'beta', 'gamma', 'delta'] as const;

export interface Shape {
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

export class SimulatedNode extends Node {
  /** By volume. */
  readonly openers = new Map<number, Opener>();
  readonly diskTrouble: DiskTrouble = { kind: undefined };
  /** Writes of this host's program that have not been flushed yet. */
  readonly waiting = new Set<number>();
  failedWrites = 0;
  private readers: Opener[] = [];

  private journal = new Journal();

  constructor(
    cluster: Cluster,
    index: number,
    layout: NodeLayout,
    readonly shape: Shape,
  ) {
    super(cluster, index, layout, NAMES[index]);
    this.machine.helperScript = ({ command }) =>
      command === 'fence-peer' ? { exitCode: shape.fenceExitCode ?? 1, takes: 5 } : undefined;
  }

  override get inFlight(): number {
    return this.waiting.size;
  }

  get hasDisk(): boolean {
    return !this.layout.diskless;
  }

  get diskVolumes(): readonly number[] {
    return this.hasDisk ? this.shape.volumes : [];
  }
  diskOf(volume: number): NodeDisk {
    const disk = this.disks[volume];
    if (disk === undefined) throw new Error(`no volume ${volume}`);
    return disk;
  }

  private get host(): Host | undefined {
    return this.engine?.host;
  }

  get snapshot(): ResourceSnapshot | undefined {
    return this.host?.snapshots(RESOURCE)[0];
  }

  private get wallClock(): number {
    return this.host?.ports.scheduler.wallClock() ?? 0;
  }

  override boot(): void {
    if (!this.alive) super.boot();
  }

  /** Its administrator makes mistakes, such as two protocols on one connection. */
  protected override tolerates(): boolean {
    return true;
  }

  protected override withPorts(ports: EnginePorts): EnginePorts {
    const journal = (this.journal = new Journal(() => ports.scheduler.wallClock()));
    const write: typeof ports.log.write = (level, line, event) => {
      ports.log.write(level, line);
      journal.addLine(level, line, event);
      // The daemon's lines are the kernel module's, so the reader of those has to find the same. Long lines are cut.
      const text = line.replace(/^drbd .*?: /, '');
      if (text.length < 150 && JSON.stringify(eventInText(text)) !== JSON.stringify(event))
        throw new Error(`'${line}' has the event ${JSON.stringify(event)}`);
    };
    return { ...ports, disks: troubledDisks(ports.disks, this.diskTrouble, ports.scheduler), log: { write } };
  }

  /** Waits for the answer as long as the tools do. The code of a refusal; 0 for success. */
  request(request: ControlRequest): number {
    const { engine, journal } = this;
    if (engine === undefined) return NaN;
    const asked = this.wallClock;
    let reply: ControlReply | undefined;
    const answer = (given: ControlReply): void => journal.addRequest(request, (reply = given), asked);
    this.machine.input(() => handleRequest(engine.host, request, answer));
    this.cluster.world.runUntil(() => reply !== undefined, 120_000, 5);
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
        this.exports[volume]?.open({ command: 'writer', pid: 1 }, true, false, {
          onOpened,
          onOpenFailed: () => undefined,
        });
    });
    this.cluster.world.run(20);
  }
  /** A program that opens the device for reading, and keeps it open. */
  startReader(volume = 0): void {
    if (this.snapshot === undefined) return;
    const waiter = {
      onOpened: (opener: Opener) => void this.readers.push(opener),
      onOpenFailed: () => undefined,
    };
    this.machine.input(() => this.exports[volume]?.open({ command: 'reader', pid: 2 }, false, true, waiter));
    this.cluster.world.run(20);
  }
  protected override stopped(): void {
    this.openers.clear();
    this.waiting.clear();
    this.readers = [];
  }
  stopPrograms(): void {
    const openers = [...this.openers.values(), ...this.readers];
    this.stopped();
    if (this.machine.alive) this.machine.input(() => openers.forEach((opener) => opener.close()));
    this.cluster.world.run(20);
  }

  stored(volume: number): NonNullable<ConfiguredVolume['stored']> {
    if (this.diskOf(volume).faults.readError > 0) return 'unreadable';
    const superblock = readSuperblock(this.diskOf(volume));
    if ('defect' in superblock) return 'no-meta-data';
    return {
      current: toHex64(superblock.currentUuid),
      bitmap: superblock.peers.map(({ bitmapUuid }) => toHex64(bitmapUuid)),
      history: superblock.historyUuids.map(toHex64),
      isConsistent: (superblock.flags & DeviceFlag.CONSISTENT) !== 0,
    };
  }
  get state(): HostState {
    const { snapshot: resource, shape, hasDisk, nodeId } = this;
    const hosts = NAMES.slice(0, shape.hosts).map((name, id) => ({ name, nodeId: id }));
    const isAttached = (volume: number): boolean =>
      resource?.devices.some((one) => one.volume === volume && one.disk) === true;
    const volumes = shape.volumes.map((volume) => ({
      volume,
      hasDisk,
      ...(hasDisk && !isAttached(volume) && { stored: this.stored(volume) }),
    }));
    return {
      name: RESOURCE,
      host: this.name,
      resource,
      events: this.journal.of(RESOURCE, shape.volumes),
      facts: this.host?.facts(RESOURCE)[0],
      openers: this.host?.openers(),
      at: this.wallClock,
      configured: { nodeId, hosts, peers: hosts.filter((host) => host.nodeId !== nodeId), volumes },
    };
  }
}

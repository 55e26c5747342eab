/** Keeps the supervisor's record of each resource up to date, and reads those that a worker which died has left. */
import fs from 'node:fs';
import { Role } from '../../contract/states';
import { type FormerBitmap } from '../../engine/bitmap/shared-bitmap';
import { type Resource } from '../../engine/model/objects';
import { recordWhileLeaving } from '../../engine/restart/leave-cluster';
import {
  isInUse,
  recordOf,
  type ResourceRecord,
  whyNotResumable,
  withoutUsers,
} from '../../engine/restart/resource-record';
import { type KeptBlockDevice } from '../block-device/served-device';
import { keptName } from '../block-device/front-end';
import { type KeptExports, listenerName } from '../exports/device-exports';
import { type KeptNamespace } from '../namespaces/path-namespaces';
import { PLACE, RESOURCE } from '../supervisor/messages';
import { diskName, type KeptDisk } from './kept-disks';
import { type Parts } from './parts';
import { bitmapName, takeFormerBitmap } from './shared-bitmaps';
import { type Remains } from './supervisor-link';

/** Milliseconds by which the record of an unused resource may lag: a connect alone changes its state a dozen times. */
const LAG = 500;

export interface HostRecord extends ResourceRecord {
  /** The resources that it is stacked on. */
  readonly below: readonly string[];
  readonly namespaces: readonly KeptNamespace[];
}
interface CrashRecord extends HostRecord {
  /** In which the resources were created. */
  readonly order: number;
  readonly blockDevices: readonly KeptBlockDevice[];
}
/** All that resources are set up again from. */
export interface FormerHost {
  readonly records: readonly HostRecord[];
  readonly exports: KeptExports;
  readonly disks: readonly KeptDisk[];
  readonly bitmaps: ReadonlyMap<number, FormerBitmap>;
}

export const diskPathsOf = ({ snapshot }: ResourceRecord): string[] => [
  ...new Set(snapshot.devices.flatMap(({ disk }) => (disk ? [disk.backingDevice, disk.metaDevice] : []))),
];

export function hostRecordOf({ resourceBelow, namespaces }: Parts, resource: Resource): HostRecord {
  const record = recordOf(resource);
  const below = diskPathsOf(record).flatMap((path) => resourceBelow(path) ?? []);
  return { ...record, below, namespaces: namespaces.describe(resource) };
}

/** Takes over the descriptors, and closes those that nothing is known about. */
export function readRemains(
  { texts, descriptors }: Remains,
  { supervisor, blockDevices }: Parts,
): FormerHost {
  const unused = new Map(descriptors);
  const take = <Value>(name: string, use: (fd: number) => Value): Value[] => {
    const fd = unused.get(name);
    unused.delete(name);
    return fd === undefined ? [] : [use(fd)];
  };
  const records = [...texts.values()]
    .map((text) => JSON.parse(text) as CrashRecord)
    .sort((one, other) => one.order - other.order);
  const minors = records.flatMap(({ snapshot }) => snapshot.devices.map(({ minor }) => minor));
  const devices = blockDevices === undefined ? [] : records.flatMap((record) => record.blockDevices);
  const exports: KeptExports = {
    blockDevices: devices.flatMap((device) => take(keptName(device.minor), (fd) => ({ ...device, fd }))),
    sockets: minors.flatMap((minor) =>
      take(listenerName(minor), (listener) => ({ minor, listener, clients: [] })),
    ),
  };
  const disks = records.flatMap(diskPathsOf).flatMap((path) => take(diskName(path), (fd) => ({ path, fd })));
  const bitmaps = new Map<number, FormerBitmap>();
  for (const minor of minors)
    for (const bitmap of take(bitmapName(minor), takeFormerBitmap)) {
      supervisor.drop(bitmapName(minor));
      if (bitmap !== undefined) bitmaps.set(minor, bitmap);
    }
  for (const [name, fd] of unused) {
    fs.closeSync(fd);
    if (!PLACE.some((own) => own === name)) supervisor.drop(name);
  }
  return { records, exports, disks, bitmaps };
}

export class Records {
  private readonly changed = new Set<string>();
  /** Of each recorded resource. */
  private readonly orders = new Map<string, number>();
  private readonly unused = new Set<string>();
  private readonly lagging = new Set<string>();
  private count = 0;
  private readonly pinned = new Set<string>();
  /** All records stay as they are: the resources are being handed over, or nothing is known of them yet. */
  isFrozen = true;
  /** For a resource that is not back yet, what is kept in place of its present state. */
  formerOf: (resource: string) => Parameters<Records['keep']> | undefined = () => undefined;

  constructor(private readonly parts: Parts) {
    parts.host.subscribe((event) => {
      if (this.isUnused(event.resource)) this.updateLater(event.resource);
      else this.updateSoon(event.resource);
      if (event.action === 'rename') this.updateSoon(event.newName);
    });
  }

  /** Now, and in its record: only its configuration matters after a crash, and requests record that at once. */
  private isUnused(name: string): boolean {
    const resource = this.parts.host.resources.get(name);
    return (
      this.unused.has(name) &&
      resource?.now.role === Role.Secondary &&
      resource.devices.every(({ openCount }) => openCount === 0)
    );
  }
  private updateLater(resource: string): void {
    if (this.lagging.size === 0)
      setTimeout(() => {
        for (const name of this.lagging) this.update(name);
        this.lagging.clear();
      }, LAG).unref();
    this.lagging.add(resource);
  }
  updateSoon(resource: string): void {
    if (this.changed.size === 0)
      process.nextTick(() => {
        for (const name of this.changed) this.update(name);
        this.changed.clear();
      });
    this.changed.add(resource);
  }
  /** A resource that has left its peers for a reload stays recorded as connected: after a crash it would remain StandAlone. */
  pin(name: string): void {
    const resource = this.parts.host.resources.get(name);
    if (resource?.usesQuorum && !this.pinned.has(name))
      this.keep(recordWhileLeaving(hostRecordOf(this.parts, resource)), this.devicesOf(resource));
    this.pinned.add(name);
  }
  unpin(name: string): void {
    this.pinned.delete(name);
    this.update(name);
  }
  update(name: string): void {
    if (this.isFrozen || this.pinned.has(name)) return;
    const former = this.formerOf(name);
    if (former !== undefined) return this.keep(...former);
    const { host, supervisor } = this.parts;
    const resource = host.resources.get(name);
    if (resource !== undefined) this.keep(hostRecordOf(this.parts, resource), this.devicesOf(resource));
    else if (this.orders.delete(name)) {
      this.unused.delete(name);
      supervisor.drop(RESOURCE + name);
    }
  }
  private devicesOf({ devices }: Resource): KeptBlockDevice[] {
    return devices.flatMap(({ minor }) => this.parts.blockDevices?.survivor(minor) ?? []);
  }
  /** Of a resource that is not back yet, too: another crash finds it as the last one left it. */
  keep(record: HostRecord, devices: readonly KeptBlockDevice[]): void {
    const { name } = record.snapshot;
    const order = this.orders.get(name) ?? this.count++;
    this.orders.set(name, order);
    if (isInUse(record.snapshot)) this.unused.delete(name);
    else this.unused.add(name);
    const whole: CrashRecord =
      whyNotResumable(record.snapshot) === undefined
        ? { ...record, order, blockDevices: devices }
        : { ...withoutUsers(record), order, blockDevices: [] };
    const isOpen = whole.blockDevices.some(({ use }) => use !== undefined) && record.below.length === 0;
    const needs = devices.flatMap(({ minor }) => [keptName(minor), bitmapName(minor)]);
    const all = isOpen ? [...needs, ...diskPathsOf(record).map(diskName)] : undefined;
    this.parts.supervisor.keepText(RESOURCE + name, JSON.stringify(whole), all);
  }
}

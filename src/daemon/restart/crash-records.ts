/** What the keeper holds for the next daemon: the record of each resource whose block devices are open, and their descriptors. */
import fs from 'node:fs';
import { Role } from '../../control/contract/states';
import { memoryFile, readMemoryFile } from '../../system/descriptors';
import { type InheritedBlockDevice } from '../block-device/block-devices';
import { type KeptBlockDevice } from '../block-device/served-device';
import { type Kept, type KeeperLink } from './keeper-link';
import { type Parts } from './parts';
import { isInUse, RECORD_FORMAT, recordOf, type ResourceRecord, whyNotResumable } from './resource-record';

interface CrashRecord extends ResourceRecord {
  readonly format: number;
  /** In which the resources were created. */
  readonly order: number;
  readonly blockDevices: readonly KeptBlockDevice[];
}

const RESOURCE = 'resource/';
const fuseName = (resource: string, minor: number): string => `fuse/${resource}/${minor}`;
const resourceOf = (name: string): string => name.split('/')[1] ?? '';

/** Takes over the descriptors, and closes those that nothing is known about. */
export function readCrashRecords({ descriptors }: Kept): {
  readonly records: readonly ResourceRecord[];
  readonly blockDevices: readonly InheritedBlockDevice[];
} {
  const records = [...descriptors]
    .filter(([name]) => name.startsWith(RESOURCE))
    .map(([, fd]) => JSON.parse(readMemoryFile(fd)) as CrashRecord)
    .filter(({ format }) => format === RECORD_FORMAT)
    .sort((one, other) => one.order - other.order);
  const blockDevices = records.flatMap(({ snapshot, blockDevices: devices }) =>
    devices.flatMap((device) => {
      const fd = descriptors.get(fuseName(snapshot.name, device.minor));
      return fd === undefined ? [] : [{ ...device, fd }];
    }),
  );
  const used = new Set(blockDevices.map(({ fd }) => fd));
  for (const fd of descriptors.values()) if (!used.has(fd)) fs.closeSync(fd);
  return { records, blockDevices };
}

export class CrashRecords {
  private readonly changed = new Set<string>();
  /** Of each recorded resource: its place in the order, and the names of its descriptors. */
  private readonly recorded = new Map<
    string,
    { readonly order: number; readonly names: readonly string[] }
  >();
  private count = 0;
  /** Resources whose record stays as it is: they are being handed over, or are not back yet. */
  isFrozen: (resource: string) => boolean = () => true;

  /** `all`: also resources that nobody uses, for a service manager that starts the daemon again and nothing else. */
  constructor(
    private readonly parts: Parts,
    private readonly keeper: KeeperLink,
    private readonly all: boolean,
  ) {
    parts.host.subscribe((event) => {
      this.updateSoon(event.resource);
      if (event.action === 'rename') this.updateSoon(event.newName);
    });
  }

  updateSoon(resource: string): void {
    if (!this.all && !this.recorded.has(resource) && !this.isOpen(resource)) return;
    if (this.changed.size === 0)
      process.nextTick(() => {
        for (const name of this.changed) this.update(name);
        this.changed.clear();
      });
    this.changed.add(resource);
  }
  private isOpen(resource: string): boolean {
    return this.parts.host.resources.get(resource)?.devices.some(({ openCount }) => openCount > 0) === true;
  }
  /** Also drops what the keeper holds from before. */
  updateAll(): void {
    for (const name of this.parts.host.resources.keys()) this.update(name);
    const wanted = new Set([...this.recorded.values()].flatMap(({ names }) => names));
    this.keeper.keepOnly((name) => wanted.has(name) || this.isFrozen(resourceOf(name)));
  }
  update(resource: string): void {
    if (this.isFrozen(resource)) return;
    const { keeper, recorded } = this;
    const before = recorded.get(resource);
    const order = before?.order ?? this.count++;
    const { record, devices } = this.describe(resource);
    const names = devices.map(({ minor }) => fuseName(resource, minor));
    for (const { minor, fd } of devices) keeper.keep(fuseName(resource, minor), fd);
    if (record === undefined) recorded.delete(resource);
    else {
      const whole: CrashRecord = { ...record, format: RECORD_FORMAT, order, blockDevices: devices };
      const file = memoryFile(JSON.stringify(whole));
      keeper.keep(RESOURCE + resource, file);
      fs.closeSync(file);
      names.push(RESOURCE + resource);
      recorded.set(resource, { order, names });
    }
    for (const name of before?.names ?? []) if (!names.includes(name)) keeper.drop(name);
  }
  private describe(resource: string): { record?: ResourceRecord; devices: readonly InheritedBlockDevice[] } {
    const { host, blockDevices, cannotRestore } = this.parts;
    const record = recordOf(host, resource);
    if (record === undefined || cannotRestore(resource) !== undefined) return { devices: [] };
    const { snapshot } = record;
    if (isInUse(snapshot) && whyNotResumable(snapshot) !== undefined)
      return { ...(this.all && { record: unused(record) }), devices: [] };
    const devices = snapshot.devices.flatMap(({ minor }) => blockDevices?.survivor(minor) ?? []);
    return { ...((this.all || devices.length > 0) && { record }), devices };
  }
}

/** It comes back as a Secondary. */
const unused = ({ snapshot }: ResourceRecord): ResourceRecord => ({
  explicitPrimary: false,
  snapshot: {
    ...snapshot,
    info: { ...snapshot.info, role: Role.Secondary },
    devices: snapshot.devices.map((device) => ({ ...device, info: { ...device.info, open: false } })),
  },
});

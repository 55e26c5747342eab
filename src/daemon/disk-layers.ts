/** What lies between the engine and the machine's disks. */
import { type ExportedDevice } from '../engine/application-io';
import { type Host } from '../engine/host';
import { type Disk, type Disks } from '../engine/ports';
import { belowBackups } from './backup/backup-disk';
import { type DeviceExports } from './exports/device-exports';
import { FaultParameters, FaultyDisks } from './disk/fault-injection';
import { type InputQueue } from './network/input-queue';
import { type LabFailures } from './lab-failures/lab-failures';
import { StackedDisks } from './disk/stacked-disks';
import { type DaemonSettings } from './daemon-settings';

export class DiskLayers {
  /** The disks that are devices of this host, by path. */
  stackedOn: ReadonlyMap<string, ExportedDevice> = new Map();

  constructor(
    private readonly settings: DaemonSettings,
    private readonly queue: InputQueue,
    private readonly exports: DeviceExports,
    private readonly lab: LabFailures | undefined,
    private readonly host: () => Host,
  ) {}

  readonly wrap = (files: Disks): Disks => {
    const { queue, exports, lab } = this;
    const { blockDevices, faultDirectory, log } = this.settings;
    const own = exports.ownDevices(blockDevices?.deviceDirectory ?? '/dev');
    const disks = new StackedDisks(lab?.wrapDisks(files) ?? files, own, queue);
    this.stackedOn = disks.ownPaths;
    if (!faultDirectory) return disks;
    return new FaultyDisks(disks, new FaultParameters(faultDirectory), queue, log, (...place) =>
      isMetaData(this.host(), ...place),
    );
  };
}

/** A disk whose data the engine does not use yet is being attached: only meta-data are looked at. */
function isMetaData(host: Host, minor: number, disk: Disk, offset: number): boolean {
  const backing = host.minors.get(minor)?.backing;
  if (backing === undefined || belowBackups(backing.dataDisk.port) !== disk) return true;
  if (belowBackups(backing.metaDisk.port) !== disk) return false;
  const { alByte, bitmapByte, superblockByte } = backing.layout;
  return offset >= Math.min(alByte, bitmapByte, superblockByte);
}

/**
 * Backing files that were deleted, replaced or shortened while attached. Such a disk looks healthy and is gone at the next
 * start, so it is detached, unless it may be the last copy.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type ControlReply, type ControlRequest } from '../../contract/requests';
import { DiskState } from '../../contract/states';
import { hasUpToDatePeerDisk } from '../../engine/facts/derived';
import { type Device } from '../../engine/model/objects';
import { type Log } from '../../engine/ports';
import { type FileDisks } from './file-disks';

/** Milliseconds between two looks. */
const PERIOD = 4_000;
/** Nodes detach in different parts of the period: if all files are deleted at once, each must see what the others did. */
const TURNS = 8;

export class LostFiles {
  private readonly told = new WeakMap<object, string>();
  private readonly detaching = new Set<Device>();

  constructor(
    private readonly files: FileDisks,
    private readonly devices: () => Iterable<Device>,
    private readonly ask: (request: ControlRequest, respond: (reply: ControlReply) => void) => void,
    private readonly log: Log,
  ) {
    files.bytesInUse = (path) => this.bytesInUse(path);
  }

  /** Never ends, and does not keep the daemon from ending. */
  async watch(): Promise<never> {
    for (;;) {
      await pause(PERIOD, undefined, { ref: false });
      const lost = await this.files.lostFiles();
      if (lost.size === 0) continue;
      for (const device of this.devices()) {
        const path = device.backing?.disks.find((disk) => lost.has(disk.path))?.path;
        if (path !== undefined && !this.detaching.has(device))
          void this.giveUp(device, `${path} ${lost.get(path)}`);
      }
    }
  }

  private bytesInUse(path: string): number | undefined {
    for (const { backing, size } of this.devices())
      if (backing?.dataDisk.path === path && backing.metaDisk.path !== path) return size * 512 || undefined;
    return undefined;
  }

  private async giveUp(device: Device, what: string): Promise<void> {
    const { backing, minor, resource } = device;
    const turn = ((resource.nodeId % TURNS) * PERIOD) / TURNS;
    this.detaching.add(device);
    await pause((PERIOD + turn - (Date.now() % PERIOD)) % PERIOD, undefined, { ref: false });
    if (backing !== undefined && device.backing === backing && device.now.disk >= DiskState.Inconsistent) {
      const canDetach = hasUpToDatePeerDisk(device);
      const outcome = canDetach
        ? 'Detaching it, since a peer is UpToDate.'
        : 'It stays attached, since no connected peer is UpToDate. Make a backup before the daemon stops.';
      if (this.told.get(backing) !== outcome)
        this.log.write('error', `drbd${minor}: the disk ${what}. ${outcome}`);
      this.told.set(backing, outcome);
      if (canDetach)
        await new Promise((done) =>
          this.ask({ command: 'detach', minor, force: false, diskless: false }, done),
        );
    }
    this.detaching.delete(device);
  }
}

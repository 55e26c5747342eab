/**
 * The engine's port for the disks that this host has attached before: one small file for each volume. A file that is missing or
 * cannot be read makes the volume a new one, which takes any disk.
 */
import fs from 'node:fs/promises';
import path from 'node:path';
import { type ControlReply, type ControlRequest } from '../../contract/requests';
import { shellWord } from '../../program/shell';
import { volumeFileStem } from '../../host-files/votes/vote-files';
import { type Host } from '../../engine/host';
import { type Device } from '../../engine/model/objects';
import { type KnownDisks } from '../../engine/ports';
import { type DiskLabel } from '../../metadata/disk-label';
import { inTime } from '../block-device/in-time';
import { type VoteFolder, voteFolder } from '../votes/vote-folder';

type Respond = (reply: ControlReply) => void;

interface KnownDisk {
  readonly label: DiskLabel;
  readonly disk: string;
}

/** Milliseconds: that a command waits for the folder; between two looks for disks that are gone. */
const [PATIENCE, SWEEP_EVERY] = [2000, 3_600_000];

const fileName = (resource: string, volume: number): string => `${volumeFileStem(resource, volume)}.disk`;

function parse(text: string | undefined): KnownDisk | undefined {
  const { label, disk } = JSON.parse(text ?? '{}');
  const isValid = typeof label?.resource === 'string' && typeof disk === 'string';
  return isValid ? { label, disk } : undefined;
}

export class HostDisks implements KnownDisks {
  private readonly folder: VoteFolder;
  /** By file name: what was read for an attach, or written since. */
  private readonly known = new Map<string, KnownDisk | undefined>();
  /** The file that each attached volume was last written to. */
  private readonly files = new WeakMap<Device, string>();
  private work: Promise<unknown> = Promise.resolve();

  constructor(
    folder: string,
    private readonly host: () => Pick<Host, 'resources' | 'minors'>,
  ) {
    this.folder = voteFolder(folder);
    setInterval(() => void this.inTurn(() => this.sweep()), SWEEP_EVERY).unref();
  }

  labelOf(name: string, volume: number): DiskLabel | undefined {
    return this.known.get(fileName(name, volume))?.label;
  }
  howToAdopt(resource: string, volume: number): string {
    const file = path.join(this.folder.path, fileName(resource, volume));
    return `If the volume is to have this disk from now on, run \`rm ${shellWord(file)}\` and attach again.`;
  }

  /** `ask` hands the request to the engine. The answer waits for the files, so that a reboot finds them. */
  attend(request: ControlRequest, respond: Respond, ask: (answer: Respond) => void): void {
    if (request.command !== 'attach' && request.command !== 'rename-resource') return ask(respond);
    const device = request.command === 'attach' ? this.host().minors.get(request.minor) : undefined;
    const resource =
      request.command === 'attach' ? device?.resource : this.host().resources.get(request.resource);
    const answer: Respond = (reply) =>
      void this.rememberAll(resource?.devices ?? []).then(() => respond(reply));
    if (device === undefined) return ask(answer);
    const name = fileName(device.resource.name, device.vnr);
    this.known.delete(name);
    void inTime(this.read(name), undefined, PATIENCE).then((known) => {
      this.known.set(name, known);
      ask(answer);
    });
  }

  /** Also after a reload: the former worker may have been of a version that kept no such files. */
  rememberAll(devices: Iterable<Device>): Promise<unknown> {
    const attached = [...devices].filter(({ backing }) => backing !== undefined);
    if (attached.length === 0) return Promise.resolve();
    return this.inTurn(async () => {
      for (const device of attached) await this.remember(device);
    });
  }

  private read(name: string): Promise<KnownDisk | undefined> {
    return this.folder
      .read(name)
      .then(parse)
      .catch(() => undefined);
  }
  private async remember(device: Device): Promise<void> {
    const { backing, resource, vnr } = device;
    if (backing?.superblock.label === undefined) return;
    const known = {
      label: backing.superblock.label,
      disk: backing.metaDisk.path,
    };
    const [name, former] = [fileName(resource.name, vnr), this.files.get(device)];
    const before = this.known.get(name) ?? (await this.read(name));
    if (JSON.stringify(known) !== JSON.stringify(before))
      await this.folder.replace(name, `${JSON.stringify(known)}\n`);
    this.known.set(name, known);
    this.files.set(device, name);
    if (former !== undefined && former !== name) await this.forget(former);
    // Renamed while it was down. The old name must not expect this disk, or a rename back would be refused.
    const { formerLabel } = backing;
    const old = formerLabel && fileName(formerLabel.resource, formerLabel.volume);
    if (old !== undefined && old !== name && (await this.read(old))?.disk === known.disk)
      await this.forget(old);
  }
  private forget(name: string): Promise<void> {
    this.known.delete(name);
    return this.folder.remove(name);
  }
  /** Forgets the volumes that are down and whose disk is gone. */
  async sweep(): Promise<void> {
    const inUse = new Set(
      this.host()
        .minors.values()
        .map(({ resource, vnr }) => fileName(resource.name, vnr)),
    );
    for (const name of await this.folder.list()) {
      const disk = inUse.has(name) ? undefined : (await this.read(name))?.disk;
      if (disk !== undefined) await fs.access(disk).catch(() => this.forget(name));
    }
  }
  private inTurn(work: () => Promise<unknown>): Promise<unknown> {
    this.work = this.work.then(work).catch(() => undefined);
    return inTime(this.work, undefined, PATIENCE);
  }
}

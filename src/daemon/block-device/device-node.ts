/** Names of a block device: `/dev/drbdN`, `/dev/drbd/by-res/RESOURCE/VOLUME`, `/dev/drbd/by-disk/BACKING`. */
import fs from 'node:fs';
import path from 'node:path';
import { makeBlockNode } from '../../system/device-files';
import {
  deviceNumbered,
  EXTENDED_MAJOR,
  type KernelDevice,
  LOOP_MAJOR,
  majorOf,
  minorOf,
  numbersOf,
} from './kernel-device';
import { loopFile } from './loop-device';
import { inSharedFolder } from '../shared-folders';

const identityOf = ({ dev, ino, rdev }: fs.Stats): string => `${dev}:${ino}:${rdev}`;

/** Whether a name in a path below the device directory. */
const isPlain = (name: string): boolean => name !== '' && !name.split('/').includes('..');

export class DeviceNode {
  readonly path: string;
  readonly links: string[] = [];

  /** What the node was when we made it: the number of its device may be another's by now. */
  private readonly record: string;

  /** `ownFiles`: loop devices over files in this directory are ours. */
  constructor(
    private readonly directory: string,
    minor: number,
    private readonly ownFiles: string,
  ) {
    this.path = path.join(directory, `drbd${minor}`);
    this.record = path.join(ownFiles, `node-${minor}`);
  }

  private wasMadeAs(stat: fs.Stats): boolean {
    return fs.existsSync(this.record) && fs.readFileSync(this.record, 'latin1') === identityOf(stat);
  }

  /** Why there may be no node of ours; undefined if there may. */
  objection(): string | undefined {
    const stat = fs.lstatSync(this.path, { throwIfNoEntry: false });
    if (stat === undefined) return undefined;
    if (!stat.isBlockDevice()) return `${this.path} exists and is not a block device`;
    const [major, minor] = [majorOf(stat.rdev), minorOf(stat.rdev)];
    const leadsNowhere = major === EXTENDED_MAJOR && !fs.existsSync(`/sys/dev/block/${major}:${minor}`);
    if (leadsNowhere || this.wasMadeAs(stat)) return undefined;
    const device = deviceNumbered(major, minor);
    if (device === undefined) return `${this.path} belongs to another driver (major number ${major})`;
    const shown = typeof device === 'number' ? loopFile(device) : device;
    if (shown === undefined || path.dirname(shown) === this.ownFiles) return undefined;
    return `${this.path} belongs to another daemon (it shows ${shown}); set UDRBD_DEVICE_DIR to a directory of its own`;
  }
  /** Whether a killed daemon has left it, whose loop devices these are. */
  isLeftBy(loops: readonly number[]): boolean {
    const stat = fs.lstatSync(this.path, { throwIfNoEntry: false });
    if (stat === undefined) return true;
    if (this.wasMadeAs(stat)) return true;
    if (!stat.isBlockDevice() || majorOf(stat.rdev) !== LOOP_MAJOR) return false;
    const loop = minorOf(stat.rdev);
    return loops.includes(loop) || loopFile(loop) === undefined;
  }
  /** A node with the numbers of the device. Throws if there may be none. */
  create(device: KernelDevice): void {
    const objection = this.objection();
    if (objection !== undefined) throw new Error(objection);
    fs.rmSync(this.path, { force: true });
    this.make(device);
  }
  private make(device: KernelDevice): void {
    inSharedFolder(() => makeDirectory(this.directory));
    makeBlockNode(this.path, 0o600, ...numbersOf(device));
    fs.chmodSync(this.path, 0o660);
    giveToDiskGroup(this.path);
    fs.writeFileSync(this.record, identityOf(fs.lstatSync(this.path)));
  }
  /**
   * Makes node and links again if somebody has removed the node; whether it had to. All at once: who is answered next
   * finds them.
   */
  putBack(device: KernelDevice): boolean {
    if (fs.lstatSync(this.path, { throwIfNoEntry: false }) !== undefined) return false;
    this.make(device);
    for (const link of this.links.splice(0)) this.makeLink(link);
    return true;
  }
  /** Those that an earlier daemon has made. */
  adoptLinks(links: readonly string[]): void {
    this.links.push(...links);
  }
  linkResource(resource: string, volume: number): void {
    this.link('by-res', `${resource}/${volume}`);
  }
  /** `backing`: path of the device or file below. */
  linkDisk(backing: string): void {
    const name = backing.replace(/^\/dev\//, '').replace(/^\/+/, '');
    this.link('by-disk', name);
  }
  private link(kind: string, name: string): void {
    if (!isPlain(name)) return;
    const link = path.join(this.directory, 'drbd', kind, name);
    if (!this.links.includes(link)) this.makeLink(link);
  }
  private makeLink(link: string): void {
    const full = path.dirname(link);
    inSharedFolder(() => {
      makeDirectory(full);
      fs.rmSync(link, { force: true });
      fs.symlinkSync(path.relative(full, this.path), link);
    });
    this.links.push(link);
  }
  /** Removes the links, and the node unless it has become another's. */
  remove(): void {
    for (const link of this.links.splice(0)) this.removeLink(link);
    this.removeNode();
  }
  removeNode(): void {
    if (this.objection() === undefined) fs.rmSync(this.path, { force: true });
  }
  private removeLink(link: string): void {
    if (linkTarget(link) === this.path) fs.rmSync(link, { force: true });
    removeEmptyUpTo(path.dirname(link), this.directory);
  }
  /** Removes links to this node that a killed daemon has left. */
  removeStaleLinks(): void {
    const top = path.join(this.directory, 'drbd');
    for (const kind of ['by-res', 'by-disk']) {
      for (const link of inSharedFolder(() => linksBelow(path.join(top, kind)))) {
        if (linkTarget(link) === this.path) this.removeLink(link);
      }
    }
  }
}

/** As udev does for any disk. Without that group, or without CAP_CHOWN, only root can use the node. */
function giveToDiskGroup(node: string): void {
  try {
    const group = /^disk:[^:]*:(\d+):/m.exec(fs.readFileSync('/etc/group', 'latin1'))?.[1];
    if (group !== undefined) fs.lchownSync(node, -1, Number(group));
  } catch {
    // The device works all the same.
  }
}

/** The daemon's umask keeps its own files private; names of devices are for everybody. */
function makeDirectory(directory: string): void {
  if (fs.existsSync(directory)) return;
  makeDirectory(path.dirname(directory));
  fs.mkdirSync(directory);
  fs.chmodSync(directory, 0o755);
}
function removeEmptyUpTo(folder: string, top: string): void {
  try {
    for (let at = folder; at.startsWith(`${top}/`); at = path.dirname(at)) fs.rmdirSync(at);
  } catch {
    // Others are still in there.
  }
}
function linkTarget(link: string): string | undefined {
  try {
    return path.resolve(path.dirname(link), fs.readlinkSync(link));
  } catch {
    return undefined;
  }
}
function linksBelow(folder: string): readonly string[] {
  if (!fs.existsSync(folder)) return [];
  return fs.readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const full = path.join(folder, entry.name);
    if (entry.isDirectory()) return linksBelow(full);
    return entry.isSymbolicLink() ? [full] : [];
  });
}

/** Opening and closing a device, with automatic promotion and demotion (engine.md 8.2). */
import { isSuccess, StateCode, stateCodeText } from '../../contract/codes';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import {
  type ExportedDevice,
  type IoWaiter,
  isUdev,
  type OpenerIdentity,
  type OpenWaiter,
} from '../application-io';
import { type Done } from '../disk/disk-batch';
import { isStale } from '../facts/data-trust';
import { hasUpToDateDisk, isOpenForWriting } from '../facts/derived';
import { configuredGranularity, logicalBlockSize } from '../facts/device-limits';
import { logLine } from '../model/object-log';
import { type Device, type Resource } from '../model/objects';
import { wakeStateWaiters, whenState, whenStateChanges } from '../model/waiters';
import { Errno, type ErrnoCode } from '../ports';
import { setRole } from '../roles/set-role';
import { checkPeers } from '../send/keep-alive';
import { flushPeerAck, startNewEpoch } from '../send/transfer-log';
import { setState } from '../state/transaction';
import { OpenFile, type OpenFileOwner } from './open-file';
import { writesGoOn } from './writes/drain-writes';
import { awaitsLossOfDisk } from '../facts/unflushed-writes';

const RETRY_MILLISECONDS = 100;
const MAX_OPENERS_REMEMBERED = 100;

const describeCode = (code: number): string => `${stateCodeText(code) ?? '?'} (${code})`;

/** A peer is Primary without allow-two-primaries, which excludes other users of the device. */
const hasPrimaryPeer = ({ connections }: Resource): boolean =>
  connections.some(({ now, options }) => now.peerRole === Role.Primary && !options.allowTwoPrimaries);
const mayImproveSoon = ({ connections }: Resource): boolean =>
  connections.some(
    ({ now }) => now.cstate > ConnectionState.Disconnecting && now.cstate < ConnectionState.Connected,
  );

const isCatchingUp = (disk: DiskState): boolean => isStale(disk) || disk === DiskState.Consistent;
/** A Primary suspends I/O until a resync has brought back a copy. Its reads wait for that as its writes do. */
const awaitsCopy = ({ resource, peerDevices }: Device): boolean =>
  resource.isPrimary &&
  resource.now.suspQuorum &&
  peerDevices.some(({ now }) => now.repl > ReplicationState.Off && isCatchingUp(now.pdsk));

/** May the device be read in its present state? 0 or an errno. */
function readOnlyCondition(device: Device): ErrnoCode {
  const { resource } = device;
  if (!device.now.haveQuorum) return awaitsCopy(device) ? 0 : Errno.ENODATA;
  if (!resource.isPrimary && hasPrimaryPeer(resource)) return Errno.EMEDIUMTYPE;
  if (hasUpToDateDisk(device)) return 0;
  return mayImproveSoon(resource) ? Errno.EAGAIN : Errno.ENODATA;
}
const isTemporary = (condition: ErrnoCode): boolean =>
  condition === Errno.EAGAIN || condition === Errno.EMEDIUMTYPE;

export class DeviceExport implements ExportedDevice, OpenFileOwner {
  constructor(private readonly device: Device) {}

  get minor(): number {
    return this.device.minor;
  }
  get resourceName(): string {
    return this.device.resource.name;
  }
  get volume(): number {
    return this.device.vnr;
  }
  get size(): number {
    return this.device.size * 512;
  }
  get blockSize(): number {
    return logicalBlockSize(this.device);
  }
  get discardGranularity(): number | undefined {
    return configuredGranularity(this.device.options);
  }

  open(identity: OpenerIdentity, write: boolean, nonBlocking: boolean, waiter: OpenWaiter): void {
    const file = new OpenFile(this.device, identity, this);
    const done: Done = (error) => (error === 0 ? waiter.onOpened(file) : waiter.onOpenFailed(error));
    this.device.resource.scheduler.contain(() =>
      this.admit(file, write ? 'write' : 'read', nonBlocking, done),
    );
  }
  becomeWriter(file: OpenFile, waiter: IoWaiter): void {
    if (file.writable) this.device.resource.soon(() => waiter.onIoDone(0));
    else this.admit(file, 'become-writer', false, (error) => waiter.onIoDone(error));
  }

  private admit(
    file: OpenFile,
    wish: 'read' | 'write' | 'become-writer',
    nonBlocking: boolean,
    done: Done,
  ): void {
    const write = wish !== 'read';
    const { device } = this;
    const { resource } = device;
    const again = (): void => this.admit(file, wish, nonBlocking, done);
    const refuse = (error: ErrnoCode): void => resource.soon(() => done(error));
    if (!write && isUdev(file.identity.command)) return refuse(Errno.EACCES);
    if (resource.now.failIo) return refuse(Errno.ENOTRECOVERABLE);
    if (resource.downInProgress || device.unregistered) return refuse(Errno.EAGAIN);
    if (resource.demotions > 0) {
      // Waits for the demotion: peers may have agreed to it, and a writer would make it fail here (the kernel's open_release lock).
      return whenState(resource, () => resource.demotions === 0, again);
    }
    const first = device.openCount === 0 || (write && !device.writable);
    if (resource.twopc.remoteActive && !resource.isPrimary && first) {
      if (nonBlocking) return refuse(Errno.EAGAIN);
      const isOver = (): boolean => !resource.twopc.remoteActive;
      return this.waitUntil(isOver, (ok) => (ok ? again() : done(Errno.EAGAIN)));
    }
    const undo = this.count(file, write, wish === 'become-writer');
    this.decide(file, write, nonBlocking, (error) => {
      if (error !== 0) undo();
      done(error);
    });
  }

  /** Counts the opener before the decision; the returned function undoes that. */
  private count(file: OpenFile, write: boolean, already: boolean): () => void {
    const { device } = this;
    const { openFiles } = device.io;
    if ((write || openFiles.length < MAX_OPENERS_REMEMBERED) && !openFiles.includes(file))
      openFiles.push(file);
    if (write) {
      file.writable = true;
      device.writable = true;
    }
    if (!already && ++device.openCount === 1) device.resource.host.notices.deviceChanged(device);
    return () => {
      if (write) {
        file.writable = false;
        device.writable = openFiles.some(({ writable }) => writable);
      }
      if (already) return;
      openFiles.splice(openFiles.indexOf(file) >>> 0, 1);
      if (--device.openCount === 0) device.resource.host.notices.deviceChanged(device);
    };
  }

  private decide(file: OpenFile, write: boolean, nonBlocking: boolean, done: Done): void {
    const { device } = this;
    const { resource } = device;
    const finish = (error: ErrnoCode): void => resource.soon(() => done(error));
    const { isPrimary, options } = resource;
    if (!isPrimary && !options.autoPromote) return finish(write ? Errno.EROFS : Errno.EMEDIUMTYPE);
    if (write) return isPrimary ? finish(0) : autoPromote(resource, file.identity, nonBlocking, done);
    const condition = readOnlyCondition(device);
    if (nonBlocking || !options.autoPromote || !isTemporary(condition)) return finish(condition);
    const giveAnswer = (): void => {
      const last = readOnlyCondition(device);
      done(last === Errno.EAGAIN ? Errno.EMEDIUMTYPE : last);
    };
    const wait = (): void => this.waitUntil(() => !isTemporary(readOnlyCondition(device)), giveAnswer);
    if (condition === Errno.EMEDIUMTYPE) checkPeers(resource, wait);
    else wait();
  }

  /** Until the condition holds or auto-promote-timeout is over. */
  private waitUntil(condition: () => boolean, done: (holds: boolean) => void): void {
    const { resource } = this.device;
    waitForState(resource, resource.options.autoPromoteTimeout * 100, condition, done);
  }

  /** The last close of a device that was open for writing waits for all writes, whichever opener made them. */
  closed(file: OpenFile): void {
    const { device } = this;
    const { openFiles } = device.io;
    const at = openFiles.indexOf(file);
    if (at >= 0) openFiles.splice(at, 1);
    file.writable = false;
    const end = (): void => {
      this.dropCount();
      this.demoteIfUnused(file.identity);
    };
    if (!device.writable || device.openCount > 1) return end();
    device.io.lastIsClosing = true;
    this.whenWritesAreDone(() => {
      device.io.lastIsClosing = false;
      end();
    });
  }
  private dropCount(): void {
    const { device } = this;
    const { resource } = device;
    if (--device.openCount > 0) return;
    if (!device.writable) wakeStateWaiters(resource);
    device.writable = false;
    resource.host.notices.deviceChanged(device);
    if (resource.now.failIo && resource.devices.every(({ openCount }) => openCount === 0))
      setState(resource, { failIo: false }, { hard: true, tag: 'release' });
  }

  /** Application writes have completed, all barriers are acknowledged, and peers that refused a write are no longer UpToDate. */
  private whenWritesAreDone(done: () => void): void {
    const { device } = this;
    const { resource } = device;
    const settled = (): boolean =>
      device.io.upperPending === 0 && resource.io.logHead === undefined && !awaitsLossOfDisk(device);
    const look = (): void => {
      startNewEpoch(resource);
      flushPeerAck(resource);
      if (settled() || (resource.isSuspended && !writesGoOn(resource))) resource.soon(done);
      else resource.after(5, look);
    };
    look();
  }
  private demoteIfUnused(identity: OpenerIdentity): void {
    const { resource } = this.device;
    if (!resource.options.autoPromote || resource.explicitPrimary || !resource.isPrimary) return;
    if (resource.devices.some(isOpenForWriting)) return;
    const tag = `${identity.command}:${identity.pid} auto-demote`;
    setRole(resource, Role.Secondary, { force: false, tag }, (code) => {
      if (!isSuccess(code)) logLine(resource, 'warning', `Auto-demote failed: ${describeCode(code)}`);
    });
  }
}

/** Waits until `condition` holds after a state change, for at most `milliseconds`. */
function waitForState(
  resource: Resource,
  milliseconds: number,
  condition: () => boolean,
  done: (holds: boolean) => void,
): void {
  let over = false;
  const finish = (holds: boolean): void => {
    if (over) return;
    over = true;
    timer.cancel();
    waiter.remove();
    done(holds);
  };
  const timer = resource.after(milliseconds, () => finish(condition()));
  const waiter = whenStateChanges(resource, () => {
    if (condition()) finish(true);
    return over;
  });
  if (condition()) resource.soon(() => finish(true));
}

/** Promotion for an open for writing, within auto-promote-timeout. */
function autoPromote(resource: Resource, { command, pid }: OpenerIdentity, once: boolean, done: Done): void {
  const deadline = resource.time + resource.options.autoPromoteTimeout * 100;
  const hasData = (): boolean => resource.devices.every(hasUpToDateDisk);
  const end = (code: number): void => {
    if (resource.isPrimary) return done(0);
    logLine(resource, 'info', `Auto-promote failed: ${describeCode(code)}`);
    done(Errno.EROFS);
  };
  const attempt = (): void => {
    const started = resource.time;
    setRole(resource, Role.Primary, { force: false, tag: `${command}:${pid} auto-promote` }, (code) => {
      const left = deadline - resource.time;
      if (resource.isPrimary || once || left <= 0) end(code);
      else if (code === StateCode.RefusedByPeer) {
        const pause = resource.time - started < RETRY_MILLISECONDS ? RETRY_MILLISECONDS : 0;
        resource.after(Math.min(pause, left), attempt);
      } else if (code === StateCode.TwoPrimaries) {
        const free = (): boolean => resource.isPrimary || (!hasPrimaryPeer(resource) && hasData());
        waitForState(resource, left, free, (ok) => (ok ? attempt() : end(code)));
      } else if (code === StateCode.NoUpToDateDisk && mayImproveSoon(resource)) {
        const better = (): boolean => hasData() || !mayImproveSoon(resource);
        waitForState(resource, left, better, () => (hasData() ? attempt() : end(code)));
      } else end(code);
    });
  };
  attempt();
}

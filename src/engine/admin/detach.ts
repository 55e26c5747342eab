/** Graceful and forced detach (engine.md 9.2). */
import { ErrorCode, isSuccess, StateCode } from '../../contract/codes';
import { DiskState } from '../../contract/states';
import { drainWrites } from '../data/writes/drain-writes';
import { openersOf } from '../facts/opener-texts';
import { noteForcedDetach } from '../model/device-disk';
import { type Device } from '../model/objects';
import { type ChangeDone } from '../model/twopc-state';
import { whenState } from '../model/waiters';
import { setState } from '../state/transaction';
import { diskChange } from '../twopc/cluster-change';
import { changeClusterWide } from '../twopc/coordinator';
import { createUuidBeforeLeaving } from '../uuid/create-needed-uuid';

export interface DetachOptions {
  readonly force: boolean;
  /** The device becomes intentionally diskless. */
  readonly diskless: boolean;
  readonly tag: string;
}

export function detach(device: Device, options: DetachOptions, done: ChangeDone): void {
  const { resource } = device;
  const before = device.options;
  device.options = { ...before, intentionalDiskless: options.diskless };
  if (options.force) {
    noteForcedDetach(device);
    setState(device, { disk: DiskState.Detaching }, { tag: options.tag, hard: true });
    return done(StateCode.Success, []);
  }
  // Completed writes may be on this disk only, above all under protocol A or B: let them reach the peers first.
  const goOn = drainWrites(device, () => {
    const change = diskChange(device, DiskState.Detaching, options.tag);
    // The meta-data would be marked clean before the bits of a crash are set.
    const isLoaded = (): boolean => device.now.disk !== DiskState.Attaching;
    whenState(resource, isLoaded, () =>
      createUuidBeforeLeaving(resource, () => changeClusterWide(resource, change, ended)),
    );
  });
  const ended: ChangeDone = (code, infoTexts) => {
    goOn();
    if (code === StateCode.IsDiskless) return done(StateCode.NothingToDo, infoTexts);
    if (!isSuccess(code)) {
      device.options = before;
      const held = code === StateCode.NoUpToDateDisk;
      return done(code, held ? [...infoTexts, ...openersOf(device)] : infoTexts);
    }
    const isClosed = (): boolean => device.now.disk === DiskState.Diskless && device.backing === undefined;
    whenState(resource, isClosed, () => done(ErrorCode.NoError, infoTexts));
  };
}

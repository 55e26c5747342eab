/** What the rest of the engine asks of a device's disk. */
import { type Device } from '../../objects';
import { type ErrnoCode } from '../../ports';
import { WhenDone } from './meta-data-target';
import { type DiskActions } from '../../actions';
import {
  goDiskless,
  openBackingFor,
  reconsiderActivityLog,
  resumeActivityLog,
  trySuspendActivityLog,
} from './attach-disk';
import { followDisks } from './follow-disks';
import { persistSize } from './persist-size';
import { recomputeWriteOrdering } from '../writes/receive-epochs';

function syncMetadata(device: Device, done?: (error: ErrnoCode) => void): void {
  const { backing } = device;
  const { scheduler } = device.resource.host.ports;
  if (backing) backing.syncSuperblock(done && new WhenDone(done));
  else if (done) scheduler.soon({ run: () => done(0) });
}

export const diskActions: DiskActions = {
  openBacking: openBackingFor,
  followDisks: (device, request, done) => {
    const { ports, settings } = device.resource.host;
    const { backing } = device;
    if (backing === undefined) return ports.scheduler.soon({ run: () => done({ kind: 'unchanged' }) });
    followDisks(backing, request, (followed) => {
      if (followed.kind === 'moved' && backing.metaDisk === backing.dataDisk)
        settings.onMetaDataMoved?.(device.minor, backing.dataDisk);
      done(followed);
    });
  },
  persistSize,
  writeOrderingChanged: recomputeWriteOrdering,
  markMetadataDirty: (device) => device.backing?.markDirty(),
  syncMetadata,
  resumeActivityLog,
  trySuspendActivityLog,
  reconsiderActivityLog,
  goDiskless,
};

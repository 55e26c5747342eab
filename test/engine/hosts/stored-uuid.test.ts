/** A generation counts for others once it is on the disk of the Primary that begins it (engine.md 4.4, stricter). */
import { DiskState } from '../../../src/contract/states';
import { INDEX_INTERNAL } from '../../../src/metadata/layout';
import { applyActivityLog } from '../../../src/simulation/metadata-tool';
import { DISK, placeOf } from './grown-disks';
import { threeInSync } from './two-hosts';

test('a disk is attached when the generation that a Primary stores is there', () => {
  const { world, a, c } = threeInSync();
  a.primary();
  c.must({ command: 'detach', minor: 0, force: false, diskless: false });
  const device = a.engine.minors.get(0);
  if (device === undefined) throw new Error('no device');
  const stored = device.newUuid.store();
  applyActivityLog(placeOf(c));
  let answers = 0;
  const disk = { backingDevice: DISK, metaDevice: DISK, metaIndex: INDEX_INTERNAL, options: {} };
  c.machine.input(() => {
    c.sendOnly({ command: 'attach', minor: 0, ...disk }, () => answers++);
  });
  world.run(10_000);
  expect([c.disk, answers]).toEqual([DiskState.Attaching, 0]);
  stored();
  expect(world.runUntil(() => c.disk === DiskState.UpToDate, 60_000)).toBe(true);
});

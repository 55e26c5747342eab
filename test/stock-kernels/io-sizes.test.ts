/** Only in the release check. */
import { imageIfPossible } from '../kernel-peer/vm/available';
import { stockImage } from '../kernel-peer/vm/guest-image';
import { areInstalled } from '../programs';
import { LvmPair, MODULES, PATIENCE } from './lvm-pair';

const image = areInstalled('dmsetup', 'xz')
  ? imageIfPossible(() => stockImage('6.12', [...MODULES, 'ublk_drv']))
  : undefined;

(image === undefined ? test.skip : test)(
  'a ublk device has the I/O sizes of its striped disk',
  async () => {
    if (image === undefined) return;
    const pair = await LvmPair.boot(image, { countsInstructions: true });
    try {
      const sizes =
        await pair.run(`export UDRBD_BLOCK_DRIVER=ublk; mkdir /run/dev-alpha; disk=/dev/mapper/stripes
        dmsetup create stripes --table '0 32768 striped 2 128 /dev/vda 0 /dev/vdb 0'
        { on alpha drbdmeta --force 0 v09 $disk internal create-md 1
          on alpha drbdsetup new-resource r0 0; on alpha drbdsetup new-minor r0 0 0
          on alpha drbdsetup attach 0 $disk $disk internal; on alpha drbdsetup primary r0 --force; } >&2
        for device in $disk /run/dev-alpha/drbd0; do blockdev --getpbsz --getiomin --getioopt $device | xargs; done`);
      expect(sizes.split('\n')).toEqual(['512 65536 131072', '512 65536 131072']);
    } finally {
      await pair.end();
    }
  },
  2 * PATIENCE,
);

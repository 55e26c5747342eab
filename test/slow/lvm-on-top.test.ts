/** LVM with a devices file, the default from RHEL 9 on, has a volume group on /dev/drbd0. */
import { DeviceLab, testWith } from '../e2e/device-lab';

const SETTINGS = `devices { dir = \\"\${A%/*}\\" scan = [\\"\${A%/*}\\"] use_devicesfile = 1 obtain_device_list_from_udev = 0 hints = \\"none\\" }
global { activation = 0 locking_dir = \\"$PWD/lvm/lock\\" }
backup { backup = 0 archive = 0 }`;
const LVM = 'LVM_SYSTEM_DIR=$PWD/lvm LVM_SUPPRESS_FD_WARNINGS=1 lvm';

testWith('LVM on a block device', ['lvm'])('the volume group is found again after a power cut', () =>
  DeviceLab.run('--hosts 1 --size 32M', async (lab) => {
    await lab.sh(`mkdir -p lvm/devices && echo "${SETTINGS}" >lvm/lvm.conf
      on alpha drbdadm primary r0 && ${LVM} vgcreate -qq on-top $A && on alpha drbdadm secondary r0`);
    expect(await lab.sh('cat lvm/devices/system.devices')).toContain('IDTYPE=loop_file');
    await lab.sh('lab power-off alpha && lab start alpha && on alpha drbdadm primary r0');
    expect(await lab.sh(`${LVM} vgs --noheadings -o name on-top 2>/dev/null`)).toBe('on-top');
  }),
);

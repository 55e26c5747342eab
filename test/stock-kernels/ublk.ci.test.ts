/** The tests of both front ends, on ublk under Debian's 6.12, or the kernel that is unpacked in the folder UDRBD_GUEST_KERNEL. */
import path from 'node:path';
import { Pair } from '../front-ends/pair';
import { frontEndSuite, PROGRAMS } from '../front-ends/suite';
import { imageIfPossible } from '../kernel-peer/vm/available';
import { stockImage } from '../kernel-peer/vm/guest-image';
import { asOneWord, Machine } from '../kernel-peer/vm/machine';
import { areInstalled } from '../programs';
import { hasUdev } from '../shutdown/systemd-host';
import { PATIENCE } from './lvm-pair';

const MODULES = ['crc32c_generic', 'ext4', 'loop', 'fuse', 'ublk_drv'];
const image = areInstalled(...PROGRAMS, 'xz')
  ? imageIfPossible(() => stockImage('6.12', MODULES, process.env.UDRBD_GUEST_KERNEL))
  : undefined;
const it = image === undefined ? test.skip : test;
jest.setTimeout(PATIENCE);

let machine: Machine;
let pair: Pair;
if (image !== undefined) {
  beforeAll(async () => {
    const hardware = { name: 'guest', disks: [], forwards: [], hostFiles: true, countsInstructions: true };
    machine = await Machine.boot(image, hardware);
    await machine.run('mkdir /host/run/pair');
    const bash = (script: string) => machine.run(`chroot /host /bin/bash -c ${asOneWord(script)}`, PATIENCE);
    pair = new Pair({ driver: 'ublk', folder: '/run/pair', port: 7789, bash });
    await pair.setUp();
  });
  afterAll(() => machine.powerOff());
}

frontEndSuite({ it, driver: 'ublk', pair: () => pair });

it('an open loop device stays one under a daemon that makes ublk devices, until down', async () => {
  const names = await pair.run(`rm -f alpha/no-restart; UDRBD_BLOCK_DRIVER=loop on alpha drbdadm up r0
    on alpha drbdsetup del-peer r0 1; exec 3<>$A; soon 'role_is alpha Primary'
    write() { dd if=data of=$A bs=4k count=1 oflag=direct conv=fsync status=none; basename $(sysfs $A); }
    write; touch alpha/no-restart; kill -9 $(cat alpha/drbdd.pid)
    on alpha drbdd --detach 3>&-; write; exec 3>&-
    on alpha drbdsetup down r0; on alpha drbdadm up r0; write`);
  expect(names).toMatch(/^(loop\d+)\n\1\nublkb\d+$/);
});

(hasUdev ? it : test.skip)('the udev rule gives systemd the name of a ublk device', async () => {
  const rules = path.resolve(__dirname, '../../packaging/udev/66-udrbd.rules');
  const properties = await pair.run(`ln -s $PWD/alpha /run/udrbd; mkdir -p /run/udev/rules.d
    for rule in /usr/lib/udev/rules.d/*; do ln -s /dev/null /run/udev/rules.d/\${rule##*/}; done
    cp --remove-destination ${asOneWord(rules)} /run/udev/rules.d
    ${asOneWord(`${process.env.UDRBD_UDEV ?? ''}/bin/udevadm`)} test $(sysfs $A) 2>/dev/null`);
  expect(properties).toMatch(/^SYSTEMD_ALIAS= ?\/dev\/drbd0$/m);
});

it('a device that ublk cannot set up becomes a loop device', async () => {
  // They are in the way of the nodes through which ublk devices are served.
  const name = await pair.run(`on alpha drbdsetup down r0; mkdir /dev/ublkc{0,1,2,3}
    on alpha drbdadm up r0; rmdir /dev/ublkc{0,1,2,3}; on alpha drbdsetup del-peer r0 1
    grep -q 'becomes a loop device, because ublk has failed' alpha/drbdd.log
    dd if=data of=dev-alpha/drbd/by-res/r0/0 bs=4k count=1 oflag=direct conv=fsync,nocreat status=none; basename $(sysfs $A)`);
  expect(name).toMatch(/^loop\d+$/);
});

it('the kernel has not warned of anything, and down leaves no ublk device', async () => {
  await pair.run('on alpha drbdsetup down r0; [ ! -e $A ]');
  expect(await pair.run(`dmesg | grep -A 20 -E 'WARNING:|BUG:' || true; ls /sys/class/ublk-char`)).toBe('');
});

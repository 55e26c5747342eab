/** The tests of both front ends, on ublk under Debian's 6.12, or the kernel that is unpacked in the folder UDRBD_GUEST_KERNEL. */
import { Pair } from '../front-ends/pair';
import { frontEndSuite, PROGRAMS } from '../front-ends/suite';
import { imageIfPossible } from '../kernel-peer/vm/available';
import { stockImage } from '../kernel-peer/vm/guest-image';
import { asOneWord, Machine } from '../kernel-peer/vm/machine';
import { areInstalled } from '../programs';
import { PATIENCE } from './lvm-pair';

const MODULES = ['crc32c_generic', 'ext4', 'ublk_drv'];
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

it('the kernel has not warned of anything, and has no ublk device left', async () => {
  expect(await pair.run(`dmesg | grep -A 20 -E 'WARNING:|BUG:' || true; ls /sys/class/ublk-char`)).toBe('');
});

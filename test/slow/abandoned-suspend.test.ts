/** suspend-io while a link is cut. */
import { DeviceLab, oldKernel, testWith } from '../e2e/device-lab';
import { mountsFileSystems } from '../mount-turns';

mountsFileSystems();
jest.setTimeout(180_000);

const onMachine = testWith('freezing', ['mkfs.ext4', 'fsfreeze'], oldKernel());
const LAB = '--hosts 2 --size 16M --option quorum=majority --option on-no-quorum=suspend-io';
const [SUSPEND, RESUME] = ['on alpha drbdadm suspend-io r0', 'on alpha drbdadm resume-io r0'];
const STATUS = 'on alpha drbdsetup status r0';

onMachine('a suspend-io that is killed or cancelled is undone, and a lost peer is named', () =>
  DeviceLab.run(LAB, async (lab) => {
    await lab.sh('on alpha drbdadm primary r0 && mkfs.ext4 -q $A && mount $A mnt');
    await lab.sh('echo first >mnt/orders && udrbd lab cut alpha beta');
    expect(await lab.sh('on alpha timeout 2 drbdadm suspend-io r0 || echo $?')).toBe('124');
    await lab.untilSays(STATUS, /suspended:quorum/);
    expect(await lab.refused(SUSPEND)).toContain('its I/O is suspended already');
    await lab.sh('udrbd lab heal');
    await lab.untilLogged('alpha', /\[resume-io\]/);
    await lab.sh('touch mnt/thawed && umount mnt');
    expect(await lab.sh(`${SUSPEND} 2>&1 && ${RESUME}`)).toBe('');

    await lab.sh(`mount $A mnt && udrbd lab cut alpha beta
      (echo second >mnt/orders; sync mnt/orders) >/dev/null 2>&1 &`);
    await lab.untilSays(`${STATUS} -vs`, / pending:[1-9]/);
    const refusal = lab.refused(`${SUSPEND} --bdev-freeze=no`);
    await lab.untilSays(STATUS, /suspended:user/);
    await lab.sh(RESUME);
    expect(await refusal).toContain('resume-io was run meanwhile');
    await lab.sh('udrbd lab heal');
    await lab.untilSays('umount mnt && echo unmounted', /unmounted/);

    await lab.sh('mount $A mnt && echo third >mnt/orders && udrbd lab cut alpha beta');
    const freezing = lab.refused(SUSPEND);
    await lab.untilSays(STATUS, /suspended:quorum/);
    await lab.sh(RESUME);
    expect(await freezing).toContain('resume-io was run meanwhile');
    await lab.sh('udrbd lab heal && touch mnt/cancelled');
    await lab.untilSays('umount mnt && echo unmounted', /unmounted/);

    await lab.sh('on alpha drbdadm secondary r0 && on alpha drbdadm disconnect r0');
    expect(await lab.refused(SUSPEND)).toContain('This host is not connected to beta');
  }),
);

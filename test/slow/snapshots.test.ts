/** A snapshot of the backing disk between suspend-io and resume-io is a clean file system, and nothing stays frozen. */
import { isRelease } from '../depth';
import { DeviceLab, oldKernel, testWith } from '../e2e/device-lab';
import { DROP_MOUNTS, mountsFileSystems } from '../mount-turns';

mountsFileSystems();
jest.setTimeout(180_000);

const onMachine = testWith('freezing', ['mkfs.ext4', 'debugfs', 'fsfreeze', 'pgrep'], oldKernel());

const LAB = '--hosts 1 --size 16M';
const MOUNT = 'on alpha drbdadm primary r0 && mkfs.ext4 -q $A && mount $A mnt';
const [SUSPEND, RESUME] = ['on alpha drbdadm suspend-io r0', 'on alpha drbdadm resume-io r0'];
/** fsfreeze refuses to thaw what is not frozen. */
const IS_THAWED = '! fsfreeze --unfreeze mnt 2>/dev/null && touch mnt/thawed';

/** Whether the backing disk holds a clean file system, and its file `orders`. */
const snapshotOf = (lab: DeviceLab, volume = 0): Promise<string> =>
  lab.sh(`cp $(on alpha drbdadm sh-ll-dev r0/${volume}) snapshot
    if dumpe2fs -h snapshot 2>&1 | grep -q needs_recovery; then echo -n 'unclean '; else echo -n 'clean '; fi
    debugfs -R 'cat /orders' snapshot 2>/dev/null`);

onMachine('all volumes are frozen, also one that is mounted only in a container', () =>
  DeviceLab.run(`${LAB} --volumes 2`, async (lab) => {
    await lab.sh(`${MOUNT} && echo first >mnt/orders && mkfs.ext4 -q \${A%0}1 && mkdir pod
      unshare --mount sh -c '${DROP_MOUNTS}; mount $0 pod && echo second >pod/orders && echo $$ >pid && exec sleep 300' \${A%0}1 >/dev/null 2>&1 &`);
    await lab.untilSays('cat pid', /^\d+\n/);
    try {
      await lab.sh(`${SUSPEND} && ${SUSPEND}`);
      expect([await snapshotOf(lab), await snapshotOf(lab, 1)]).toEqual(['clean first', 'clean second']);
    } finally {
      await lab.sh(`kill $(cat pid); ${RESUME}`);
    }
    await lab.sh(`${IS_THAWED} && umount mnt`);
    await lab.untilSays('on alpha drbdadm secondary r0 && echo closed', /closed/);
  }),
);

onMachine('what cannot be frozen is refused, and what the user has frozen stays so', () =>
  DeviceLab.run(LAB, async (lab) => {
    await lab.sh(`${MOUNT} && echo first >mnt/orders && ${SUSPEND} --bdev-freeze=no`);
    expect(await snapshotOf(lab)).toMatch(/^unclean/);
    expect(await lab.refused(SUSPEND)).toContain('its I/O is suspended already');
    await lab.sh(`${RESUME} && mount -t tmpfs cover mnt`);
    const refusal = await lab.refused(`${SUSPEND}; status=$?; umount mnt; exit $status`);
    expect(refusal).toContain('covered by another mount');
    expect(await lab.sh('on alpha drbdsetup status r0')).not.toContain('suspended');
    await lab.sh(
      `${IS_THAWED} && fsfreeze --freeze mnt && ${SUSPEND} && ${RESUME} && fsfreeze --unfreeze mnt`,
    );
  }),
);

onMachine('what a program has written to the page cache of a raw device is in the snapshot', () =>
  DeviceLab.run(LAB, async (lab) => {
    const disk = '$(on alpha drbdadm sh-ll-dev r0)';
    const found = await lab.sh(`on alpha drbdadm primary r0; exec 3<>$A; echo -n precious >&3
      ${SUSPEND} 3>&- && head -c 8 ${disk}; ${RESUME} 3>&-`);
    expect(found).toBe('precious');
  }),
);

onMachine('a crash or a forced demotion leaves nothing frozen', () =>
  DeviceLab.run(LAB, async (lab) => {
    await lab.sh(`${MOUNT} && echo first >mnt/orders && ${SUSPEND}`);
    process.kill(lab.daemon('alpha'), 'SIGKILL');
    await lab.untilLogged('alpha', /r0: Goes on/);
    expect(await snapshotOf(lab)).toBe('clean first');
    await lab.sh(`${RESUME} && ${IS_THAWED}`);

    await lab.sh(`${SUSPEND} && kill -9 $(pgrep -fx "udrbd-supervisor $UDRBD_LAB/alpha/run")`);
    await lab.sh(`${RESUME} && timeout 60 touch mnt/after-supervisor && ${IS_THAWED}`);

    await lab.sh(`${SUSPEND} && on alpha drbdadm secondary --force r0`);
    await lab.untilSays('umount mnt && echo unmounted', /unmounted/);
    await lab.untilSays('on alpha drbdadm down r0 && echo down', /^down/);
  }),
);

// A reload waits 10 s for the suspension to end.
(isRelease ? onMachine : test.skip)('a reload is refused while a file system is frozen', () =>
  DeviceLab.run(LAB, async (lab) => {
    await lab.sh(`${MOUNT} && ${SUSPEND}`);
    expect(await lab.refused('on alpha drbdd --reload')).toContain('its I/O is suspended');
    await lab.sh(`${RESUME} && ${IS_THAWED} && on alpha drbdd --reload`);
  }),
);

/**
 * What holds for `/dev/drbdN` whatever it is made of: test/slow/loop-front-end runs this on loop and FUSE, and
 * test/stock-kernels/ublk on ublk. A guest is dear, so the tests share one cluster and build on each other.
 */
import { type BlockDriver } from '../../src/daemon/block-device/block-device-settings';
import { type Pair } from './pair';

export const PROGRAMS = ['mkfs.ext4', 'e2fsck', 'blkdiscard', 'addpart', 'fio', 'pgrep'];
const DIRECT = 'iflag=fullblock oflag=direct conv=fsync,notrunc status=none';
const SAME_DISKS = 'cmp -n $(blockdev --getsize64 $A) alpha.img beta.img';
/** Writes numbered blocks to a file, each durably, until it is told to stop. */
const WRITER = `(n=0; until [ -e stop ]; do
    echo $n | dd of=mnt/file bs=4k seek=$((n % 64)) conv=sync,notrunc oflag=direct,dsync status=none || { touch failed; break; }
    n=$((n + 1)); echo $n >count.new; mv count.new count; sleep 0.2
  done; touch stopped) >/dev/null 2>&1 </dev/null &`;
const WRITER_GOES_ON = `before=$(cat count); soon '[ -e failed ] || [ $(cat count) -gt $((before + 1)) ]'; [ ! -e failed ]`;

interface Subject {
  readonly it: jest.It;
  readonly driver: BlockDriver;
  readonly pair: () => Pair;
}

function requests({ it, driver, pair }: Subject): void {
  it('the log names the front end, and the device has its size, its links and its limits', async () => {
    expect(await pair().run('grep "makes block devices" alpha/drbdd.log')).toContain(`with ${driver}`);
    const [name, size, ...queue] = (
      await pair().run(`[ dev-alpha/drbd/by-res/r0/0 -ef $A ]; [ $(stat -c %G $A) = disk ]; cd $(sysfs $A)
        basename $PWD; cat size queue/{write_cache,stable_writes,fua}`)
    ).split('\n');
    expect(name).toMatch(driver === 'ublk' ? /^ublkb\d+$/ : /^loop\d+$/);
    expect(size).toBe('49072');
    expect(queue).toEqual(['write back', '1', driver === 'ublk' ? '1' : '0']);
  });

  it('an open for writing promotes, the peer refuses reads and writes meanwhile, and the close demotes', async () => {
    const complaints = await pair().run(`exec 3<>$A
      soon 'role_is alpha Primary && [ $(blockdev --getro $B) = 1 ]'
      ! dd if=/dev/zero of=$B bs=4k count=1 conv=notrunc status=none 2>&1
      ! dd if=$B of=/dev/null bs=4k count=1 iflag=direct status=none 2>&1
      exec 3>&-
      soon 'role_is alpha Secondary && [ $(blockdev --getro $B) = 0 ]'`);
    expect(complaints.split('\n')).toEqual([
      expect.stringContaining('Operation not permitted'),
      expect.stringContaining('Input/output error'),
    ]);
  });

  it('more large requests at once than the daemon takes are all answered', async () => {
    await pair().run(`head -c 20M /dev/urandom >large; dd if=large of=$A bs=20M ${DIRECT}
      dd if=$A bs=20M count=1 iflag=direct status=none | cmp - large; cmp -n 20M large beta.img
      blkdiscard -f $A 2>/dev/null; rm large`);
  });

  it('writes reach both disks, zeroing reads as zeros, and a discard gives space back', async () => {
    const [written, zeroed, discarded] = (
      await pair().run(`exec 3<>$A; head -c 3M /dev/urandom >data
        taken() { echo $(($(stat -c %b alpha.img) / 2048)),$(($(stat -c %b beta.img) / 2048)); }
        dd if=data of=$A bs=3M ${DIRECT}
        dd if=data of=$A bs=512 count=1 seek=6144 conv=notrunc oflag=direct,dsync status=none
        dd if=$A bs=3M count=1 iflag=direct status=none | cmp - data
        cmp -n 3M data beta.img; cmp -n 512 -i 0:3M data beta.img; taken
        blkdiscard -fz -l 1M $A 2>/dev/null; cmp -n 1M /dev/zero beta.img; cmp -n 2M -i 1M data beta.img; taken
        blkdiscard -f -o 1M -l 2M $A 2>/dev/null; taken
        ${SAME_DISKS}`)
    ).split('\n');
    expect([written, zeroed, discarded]).toEqual(['3,3', '3,3', '1,1']);
  });
}

function flags({ it, pair }: Subject): void {
  it("a reader on a Secondary keeps the peer from writing until it closes, and the next one reads the peer's writes", async () => {
    await pair().run(`soon 'role_is alpha Secondary && [ $(blockdev --getro $B) = 0 ]'
      exec 4<$B; cmp -n 4k /dev/zero $B
      if dd if=data of=$A bs=4k count=1 ${DIRECT} 2>/dev/null; then exit 1; fi; exec 4<&-
      soon 'dd if=data of=$A bs=4k count=1 ${DIRECT} 2>/dev/null'
      soon 'role_is alpha Secondary && [ $(blockdev --getro $B) = 0 ]'; cmp -n 4k data $B`);
  });

  it("an administrator's read-only flag lasts while the peer is promoted and demoted", async () => {
    const flag = await pair().run(`blockdev --setro $A
      soon 'dd if=data of=$B bs=4k count=1 ${DIRECT} 2>/dev/null'; soon 'role_is beta Secondary'
      soon 'dd if=$A of=/dev/null bs=4k count=1 iflag=direct status=none 2>/dev/null'
      blockdev --getro $A; blockdev --setrw $A; soon '[ $(blockdev --getro $A) = 0 ]'`);
    expect(flag).toBe('1');
  });

  it('a Secondary is read-only again after blockdev --setrw', async () => {
    await pair().run(`soon 'on alpha drbdsetup primary r0'; soon '[ $(cat $(sysfs $B)/ro) = 1 ]'
      blockdev --setrw $B; soon '[ $(cat $(sysfs $B)/ro) = 1 ]'
      soon 'on alpha drbdsetup secondary r0'; soon '[ $(cat $(sysfs $B)/ro) = 0 ]'`);
  });

  // Each close of $B makes the daemon check the flag a moment later. So this test and the one before wait on sysfs.
  it("a Secondary's write after an unnoticed blockdev --setrw fails, and the Primary's block stays", async () => {
    const complaint = await pair()
      .run(`soon 'on alpha drbdsetup primary r0'; soon '[ $(cat $(sysfs $B)/ro) = 1 ]'
      mknod unwatched b $(stat -c '%Hr %Lr' $B); blockdev --setrw unwatched
      exec 4<>unwatched; head -c 4k /dev/urandom >&4; dd if=data of=$A bs=4k count=1 ${DIRECT}
      soon 'on alpha drbdsetup secondary r0'; soon "grep ' peer( ' beta/drbdd.log | tail -n 1 | grep -q 'Primary -> Secondary'"
      on beta drbdsetup primary r0
      if dd if=/dev/null conv=fsync status=none 2>&1 >&4; then exit 1; fi
      exec 4>&-; rm unwatched; on beta drbdsetup secondary r0; soon '[ $(blockdev --getro $A) = 0 ]'
      cmp -n 4k data alpha.img; cmp -n 4k data beta.img`);
    expect(complaint).toContain('Input/output error');
  });

  it('adjust creates a deleted node again', async () => {
    const [before, after] = (await pair().run('sysfs $A; rm $A; on alpha drbdadm adjust r0; sysfs $A')).split(
      '\n',
    );
    expect(after).toBe(before);
  });
}

function holders({ it, driver, pair }: Subject): void {
  it('a file system on a partition keeps the host Primary', async () => {
    const refusal = await pair().refused(`addpart $A 1 2048 16384 && part=/dev/$(basename $(sysfs $A))p1 &&
      mknod part b $(tr : ' ' <$(sysfs $A)/$(basename $part)/dev) &&
      mkfs.ext4 -qF -O ^has_journal part && mount part mnt && on alpha drbdsetup secondary r0`);
    expect(refusal).toContain('Device is held open by someone');
    await pair().run(`unmount; soon 'delpart $A 1'; soon 'role_is alpha Secondary'`);
  });

  it('a mount promotes, and why names the front end', async () => {
    await pair().run(`mkfs.ext4 -qF -b 4096 -E nodiscard $A; mount $A mnt; soon 'role_is alpha Primary'`);
    expect(await pair().run('on alpha drbdadm why r0')).toContain(`/drbd0 is a ${driver} device.`);
  });

  it('a file system that is still in use after umount -l keeps the host Primary', async () => {
    const refusal = await pair().refused(
      'exec 3<mnt && umount -l mnt && on alpha drbdsetup secondary r0 3<&-',
    );
    expect(refusal).toContain('Device is held open by someone');
    await pair().run(`soon 'mount $A mnt'`);
  });
}

function restarts({ it, pair }: Subject): void {
  it('a mounted file system is written to across a reload', async () => {
    await pair().run(`${WRITER}\nsoon '[ -e count ]'; sysfs $A >device; cp alpha/drbdd.pid pid`);
    await pair().run(`on alpha drbdd --reload; ${WRITER_GOES_ON}; cmp pid alpha/drbdd.pid`);
    expect(await pair().run('sysfs $A')).toBe(await pair().run('cat device'));
  });

  it('and across the death of the supervisor', async () => {
    await pair().run(`supervisor() { pgrep -fx "udrbd-supervisor $PWD/alpha"; }
      first=$(supervisor); kill -9 $first; soon 'supervisor | grep -qvx $first'
      # The answer comes through the new one, which has been told everything before.
      ! on alpha drbdsetup secondary r0 2>refusal; grep 'held open' refusal; ${WRITER_GOES_ON}`);
  });

  it('and across a crash with more requests under way than the queue holds', async () => {
    // fio must not need the journal: the other writer's commit may be waiting for the stopped peer.
    await pair()
      .run(`mount -o remount,lazytime mnt; dd if=/dev/zero of=mnt/deep bs=1M count=1 oflag=direct conv=fsync status=none
      worker=$(cat alpha/drbdd.pid); kill -STOP $(cat beta/drbdd.pid)
      fio --name=deep --filename=mnt/deep --size=1M --rw=randwrite --bs=4k --direct=1 --ioengine=libaio --iodepth=128 \\
        --verify=crc32c --verify_state_save=0 --thread --output=fio.log &
      soon '[ $(awk "{ print \\$2 }" $(sysfs $A)/inflight) -ge 32 ]' || { kill -CONT $(cat beta/drbdd.pid); exit 1; }
      kill -9 $worker; kill -CONT $(cat beta/drbdd.pid)
      wait $!; ${WRITER_GOES_ON}
      [ $(cat alpha/drbdd.pid) != $worker ]
      touch stop; soon '[ -e stopped ]'`);
    expect(await pair().run('sysfs $A')).toBe(await pair().run('cat device'));
  });
}

function growth({ it, driver, pair }: Subject): void {
  it('the device grows: at once, or when it is closed if the kernel cannot do that', async () => {
    const output = await pair()
      .run(`soon "tac alpha/drbdd.log | grep -m 1 -o ' repl( .*' | grep -q -e '-> Established'"
      truncate -s 32M alpha.img beta.img; on alpha drbdsetup resize 0 --assume-clean
      soon '[ "$(blockdev --getsize64 $B 2>/dev/null)" = 33513472 ]'
      blockdev --getsize64 $A; grep -c 'cannot grow while' alpha/drbdd.log || true`);
    const [size, warnings] = output.split('\n');
    const isLate = driver === 'ublk' && warnings !== '0';
    expect(size).toBe(isLate ? '25124864' : '33513472');
    if (isLate) expect(await pair().run('cat alpha/drbdd.log')).toContain('drbd0 grows when it is closed');
    await pair().run(`unmount; soon '[ "$(blockdev --getsize64 $A 2>/dev/null)" = 33513472 ]'
      e2fsck -fn $A; ${SAME_DISKS}`);
  });
}

function ends({ it, pair }: Subject): void {
  it('I/O that waited for the next daemon fails if the peer has written, and the minor gets a new device', async () => {
    const complaint = await pair().run(`exec 3<>$A; dd if=data of=$A bs=4k count=1 ${DIRECT}
      touch alpha/no-restart; kill -9 $(cat alpha/drbdd.pid)
      dd if=/dev/urandom of=$A bs=4k count=1 ${DIRECT} 2>complaint & late=$!
      soon '[ $(blockdev --getro $B) = 0 ]'; dd if=/dev/zero of=$B bs=4k count=1 ${DIRECT}
      on alpha drbdd --detach 3>&-
      if wait $late; then exit 1; fi; exec 3>&-; cat complaint
      soon 'dd if=$A bs=4k count=1 iflag=direct status=none 2>/dev/null | cmp -s -n 4k - /dev/zero'
      soon '[ $(on alpha drbdadm dstate r0) = UpToDate/UpToDate ]'; soon '${SAME_DISKS} >/dev/null'; soon 'role_is beta Secondary'`);
    expect(complaint).toContain('Input/output error');
  });

  it('when a killed daemon stays dead, I/O on a device that was not in use fails', async () => {
    await pair().run(
      `mknod other b $(stat -c '%Hr %Lr' $B); touch beta/no-restart; kill -9 $(cat beta/drbdd.pid)`,
    );
    expect(await pair().refused('dd if=other of=/dev/null bs=4k count=1 iflag=direct status=none')).toMatch(
      /Input\/output error|No such device/,
    );
  });

  it('a daemon that ends waits for the users of a device, and leaves none behind', async () => {
    const left = await pair().run(`device=$(sysfs $A); soon '[ $(blockdev --getro $A) = 0 ]'
      exec 3<>$A; soon 'role_is alpha Primary'; head -c 8k data >&3; kill $(cat alpha/drbdd.pid)
      soon 'cmp -s -n 8k data alpha.img'; dd if=data of=$A bs=16k count=1 ${DIRECT}; exec 3>&-
      soon "grep -q 'drbdd ended' alpha/drbdd.log"; cmp -n 16k data alpha.img
      ls -A dev-alpha; find alpha/block -name 'minor-*' -o -name 'ublkb*'
      grep -s $PWD $device/loop/backing_file || true; [[ $device = *loop* ]] || [ ! -e $device ]`);
    expect(left).toBe('');
  });
}

export function frontEndSuite(subject: Subject): void {
  for (const tests of [requests, flags, holders, restarts, growth, ends]) tests(subject);
}

/** Two hosts with block devices, driven by scripts of bash: on this machine, or in a guest that sees its files. */
import path from 'node:path';
import { type BlockDriver } from '../../src/daemon/block-device/block-device-settings';
import { type Answer, asOneWord } from '../kernel-peer/vm/machine';

export interface Place {
  readonly driver: BlockDriver;
  /** Empty, and on a file system with holes and device nodes. */
  readonly folder: string;
  readonly port: number;
  /** Runs a script of bash as root. */
  bash(script: string): Promise<Answer>;
}

const hostSection = ({ folder, port }: Place, host: string, id: number): string =>
  `on ${host} { node-id ${id}; address 127.0.0.${id + 1}:${port}; disk ${folder}/${host}.img; }`;

const configuration = (place: Place): string => `global { usage-count no; cmd-timeout-short 600; }
resource r0 {
  device minor 0; meta-disk internal;
  options { twopc-timeout 600; auto-promote-timeout 1; }
  net { ping-timeout 300; timeout 600; ping-int 120; connect-int 61; socket-check-timeout 1; ko-count 0; }
  ${hostSection(place, 'alpha', 0)}
  ${hostSection(place, 'beta', 1)}
}`;

/**
 * Scripts have the devices `$A` and `$B`, `on HOST COMMAND...`, `soon CONDITION`, `sysfs DEVICE`, and `role_is HOST ROLE`, which
 * reads the log: in a guest each start of Node takes seconds. `unmount` also removes the copies of the mount in the mount namespaces
 * that other tests have made meanwhile.
 */
const prelude = ({ driver, folder }: Place): string => `set -euo pipefail
cd ${asOneWord(folder)}
export PATH=${asOneWord(`${path.resolve(__dirname, '../../bin')}:${path.dirname(process.execPath)}`)}:/usr/sbin:/usr/bin:/sbin:/bin
export UDRBD_CONFIG=$PWD/drbd.conf UDRBD_BLOCK_DEVICES=yes UDRBD_BLOCK_DRIVER=${driver} UDRBD_RESIDENT=no UDRBD_RESTART_WAIT=120 LC_ALL=C
A=$PWD/dev-alpha/drbd0 B=$PWD/dev-beta/drbd0
on() { __DRBD_NODE__=$1 UDRBD_RUN_DIR=$PWD/$1 UDRBD_DEVICE_DIR=$PWD/dev-$1 "\${@:2}"; }
soon() { local end=$((SECONDS + 120)); until eval "$1"; do [ $SECONDS -lt $end ] || { echo "never: $1" >&2; return 1; }; sleep 0.3; done; }
unmount() { umount mnt; rmdir mnt; mkdir mnt; }
sysfs() { readlink -f /sys/dev/block/$(stat -Lc %Hr:%Lr $1); }
role_is() { [ "$(grep -oE ' role\\( [A-Za-z]+ -> [A-Za-z]+' $1/drbdd.log | tail -n 1 | cut -d ' ' -f 5)" = $2 ]; }`;

export class Pair {
  constructor(private readonly place: Place) {}

  /** Afterwards both disks are UpToDate, and both hosts Secondary. */
  async setUp(): Promise<void> {
    await this.run(`echo ${asOneWord(configuration(this.place))} >drbd.conf
      mkdir mnt
      for host in alpha beta; do
        truncate -s 24M $host.img
        on $host drbdadm create-md --force r0
        on $host drbdadm up r0
      done
      soon "grep -q 'repl( Off -> Established' alpha/drbdd.log && grep -q 'repl( Off -> Established' beta/drbdd.log"
      on alpha drbdsetup new-current-uuid --clear-bitmap 0
      soon '[ "$(blockdev --getro $A)$(blockdev --getro $B)" = 00 ]'`);
  }

  /** The output of a script that has to succeed. */
  async run(script: string): Promise<string> {
    const { status, stdout, stderr } = await this.place.bash(`${prelude(this.place)}\n${script}`);
    if (status === 0) return stdout.trim();
    const logs = await this.place.bash(`tail -n 30 ${asOneWord(this.place.folder)}/*/drbdd.log`);
    throw new Error(`${script}\nexit ${status}\n${stdout}${stderr}${logs.stdout}`);
  }
  /** What the last command of a script complains of, which has to fail. */
  refused(script: string): Promise<string> {
    return this.run(`if { ${script}; } 2>&1; then exit 1; fi`);
  }
}

/** The command line of QEMU. Software emulation only: CI has no KVM. */
import fs from 'node:fs';

export const QEMU = 'qemu-system-x86_64';
/** QEMU inherits the monitor's socket as this file descriptor, and the control ports as the following ones. */
export const MONITOR_FD = 3;
/** So many scripts can run in a guest at once. */
export const CONTROL_PORTS = 3;

export interface Hardware {
  /** The guest's host name. */
  readonly name: string;
  /** Images of /dev/vda, /dev/vdb and so on. */
  readonly disks: readonly string[];
  /** A further disk, which gets the guest's flushes: options of QEMU's driver nbd, as server.type=unix,server.path=SOCKET. */
  readonly nbd?: string;
  /** Ports of the guest that 127.0.0.1 forwards to; `outside` 0 takes a free one. */
  readonly forwards: readonly { readonly outside: number; readonly inside: number }[];
  /** The guest can read all files of this machine, and has the memory to run its programs. */
  readonly hostFiles?: boolean;
  /** While the guest works, its clock advances 1 ns for each instruction: a busy machine lets no time limit in it run out. */
  readonly countsInstructions?: boolean;
}

/** Short of time, the emulated clocks drift apart; the kernel must not draw conclusions from that. */
const PATIENT = 'no_timer_check tsc=reliable clocksource=tsc nowatchdog rcupdate.rcu_cpu_stall_suppress=1';
/** With fixed addresses, QEMU translates a program once and not at each start: that saves more than half the time. */
const QUICK =
  'quiet nokaslr norandmaps mitigations=off random.trust_cpu=on cryptomgr.notests audit=0 8250.nr_uarts=1';

const HOST_FILES = 'local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap';

/**
 * The guest reads this machine's time stamp counter, whose MHz are half the BogoMIPS. Left to measure that rate on a busy
 * machine, one guest in 25 gets a clock that is many times too fast, and time limits in it run out.
 */
function clockRate({ countsInstructions }: Hardware): string {
  if (countsInstructions || process.arch !== 'x64') return '';
  const bogoMips = /^bogomips\s*: ([\d.]+)/m.exec(fs.readFileSync('/proc/cpuinfo', 'utf8'))?.[1];
  return bogoMips === undefined ? '' : `tsc_early_khz=${Math.round(Number(bogoMips) * 500)}`;
}

function controlPorts(): readonly string[] {
  return Array.from({ length: CONTROL_PORTS }, (_, index) => index + 1).flatMap((port) => [
    ...['-chardev', `socket,id=port${port},fd=${MONITOR_FD + port}`],
    ...['-device', `virtserialport,chardev=port${port},nr=${port}`],
  ]);
}

/** An image holds each completed write at once, and keeps it when QEMU is killed. */
function drives({ disks }: Hardware): readonly string[] {
  return disks.flatMap((file, index) => [
    '-drive',
    `file=${file.replaceAll(',', ',,')},format=raw,if=none,id=disk${index},cache=unsafe,discard=unmap`,
    ...['-device', `virtio-blk-pci,drive=disk${index}`],
  ]);
}

export function qemuArguments(hardware: Hardware, kernel: string, initramfs: string): readonly string[] {
  const forwards = hardware.forwards.map(
    ({ outside, inside }) => `,hostfwd=tcp:127.0.0.1:${outside}-10.0.2.15:${inside}`,
  );
  const parameters = `console=ttyS0 panic=-1 log_buf_len=4M node=${hardware.name} ports=${CONTROL_PORTS}`;
  return [
    ...[
      '-machine',
      'pc,usb=off,vmport=off,smbus=off',
      '-accel',
      `tcg,tb-size=${hardware.hostFiles ? 512 : 128}`,
      '-cpu',
      hardware.hostFiles ? 'Nehalem,+rdrand' : 'qemu64,+rdrand',
      '-m',
      hardware.hostFiles ? '1536' : '256',
    ],
    ...(hardware.countsInstructions ? ['-icount', 'shift=0'] : []),
    ...['-nodefaults', '-no-user-config', '-no-reboot', '-display', 'none', '-serial', 'stdio'],
    ...[
      '-kernel',
      kernel,
      '-initrd',
      initramfs,
      '-append',
      `${QUICK} ${PATIENT} ${clockRate(hardware)} ${parameters}`,
    ],
    ...['-chardev', `socket,id=monitor,fd=${MONITOR_FD}`, '-mon', 'chardev=monitor,mode=readline'],
    ...['-device', 'virtio-serial-pci', ...controlPorts()],
    ...[
      '-netdev',
      `user,id=net,ipv6=off${forwards.join('')}`,
      '-device',
      'virtio-net-pci,netdev=net,romfile=',
    ],
    ...drives(hardware),
    ...(hardware.nbd
      ? ['-blockdev', `driver=nbd,node-name=nbd,${hardware.nbd}`, '-device', 'virtio-blk-pci,drive=nbd']
      : []),
    ...(hardware.hostFiles ? ['-virtfs', HOST_FILES] : []),
  ];
}

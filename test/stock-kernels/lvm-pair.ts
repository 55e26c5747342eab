/** Two hosts of udrbd in one guest, each with a volume group of its own. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { type BootImage } from '../kernel-peer/vm/guest-image';
import { asOneWord, Machine } from '../kernel-peer/vm/machine';

/** The guest has no modprobe of its own. */
export const MODULES = ['loop', 'fuse', 'crc32c_generic', 'ext4', 'dm_thin_pool', 'dm_flakey'];
/** Emulation is 20 to 50 times slower than this machine, which may be busy too. */
export const PATIENCE = 900_000;

export const HOSTS = ['alpha', 'beta'] as const;
export type HostName = (typeof HOSTS)[number];

/** The volumes in the order of their minors, and what each lies on. */
export const VOLUMES = {
  thick: { alpha: 'thick', beta: 'thick', options: '' },
  zeroing: { alpha: 'zeroing', beta: 'zeroing', options: '' },
  notZeroing: { alpha: 'raw', beta: 'raw', options: '' },
  mixed: { alpha: 'zeroing', beta: 'raw', options: '' },
  distrusted: { alpha: 'zeroing', beta: 'zeroing', options: 'disk { discard-zeroes-if-aligned no; }' },
} as const;
export type Volume = keyof typeof VOLUMES;
const NAMES = Object.keys(VOLUMES) as readonly Volume[];
const THIN = NAMES.filter((name) => name !== 'thick');

export const minorOf = (volume: Volume): number => NAMES.indexOf(volume);
export const deviceOf = (host: HostName, volume: Volume): string => `/run/dev-${host}/drbd${minorOf(volume)}`;
/** A table that can be swapped for dm-flakey stands in front of the thick volume. */
export const diskOf = (host: HostName, volume: Volume): string =>
  volume === 'thick' ? `/dev/mapper/${host}_front` : `/dev/mapper/${host}-${volume}`;

const volumeSection = (host: HostName, volume: Volume): string =>
  `volume ${minorOf(volume)} { device minor ${minorOf(volume)}; disk ${diskOf(host, volume)}; meta-disk internal; ${VOLUMES[volume].options} }`;
const hostSection = (host: HostName, id: number, volumes: readonly Volume[], port: number): string =>
  `on ${host} { node-id ${id}; address 127.0.0.${id + 1}:${port}; ${volumes.map((name) => volumeSection(host, name)).join(' ')} }`;
const resource = (name: string, volumes: readonly Volume[], port: number): string =>
  `resource ${name} { ${HOSTS.map((host, id) => hostSection(host, id, volumes, port)).join('\n')} }`;

export const PATIENT = `global { usage-count no; cmd-timeout-short 600; cmd-timeout-medium 600; }
common {
  options { twopc-timeout 600; }
  net { verify-alg md5; ping-timeout 300; timeout 600; ping-int 120; connect-int 61; socket-check-timeout 1; ko-count 0; }
  disk { c-plan-ahead 0; resync-rate 100M; c-min-rate 0; }
}`;

/** A drbd.conf with the resource r0, which has a volume on each of a host's disks. */
export function twoHosts(disksOf: (host: HostName) => readonly string[]): string {
  const volume = (disk: string, minor: number): string =>
    `volume ${minor} { device minor ${minor}; disk ${disk}; meta-disk internal; }`;
  const hosts = HOSTS.map(
    (host, id) =>
      `on ${host} { node-id ${id}; address 127.0.0.${id + 1}:7789; ${disksOf(host).map(volume).join(' ')} }`,
  );
  return `${PATIENT}\nresource r0 { ${hosts.join('\n')} }`;
}

const CONFIGURATION = `${PATIENT}
${resource('thick', ['thick'], 7789)}
${resource('thin', THIN, 7790)}`;

/** There is no udev, and nothing of this machine's LVM applies. */
const LVM_CONF = `devices { obtain_device_list_from_udev = 0 filter = [ "a|/dev/vd|", "r|.*|" ] }
activation { udev_sync = 0 udev_rules = 0 monitoring = 0 }
global { thin_check_executable = "" }
backup { backup = 0 archive = 0 }`;

function lvmCommands(host: HostName, disk: string): readonly string[] {
  const pool = `lvcreate -y --type thin-pool -L 64M -c 64K --poolmetadatasize 4M --poolmetadataspare n`;
  return [
    `vgcreate ${host} ${disk}`,
    `lvcreate -y -Zn -Wn -L 8M -n thick ${host}`,
    `${pool} -Zy -n zeroingpool ${host}`,
    `${pool} -Zn -n rawpool ${host}`,
    ...THIN.map((name) => `lvcreate -y -V 16M -n ${name} -T ${host}/${VOLUMES[name][host]}pool`),
  ];
}

const PRELUDE = `set -euo pipefail
export PATH=${asOneWord(`${path.resolve(__dirname, '../../bin')}:${path.dirname(process.execPath)}`)}:/usr/sbin:/usr/bin:/sbin:/bin
export LVM_SYSTEM_DIR=/run/lvm-conf DM_DISABLE_UDEV=1 UDRBD_CONFIG=/run/drbd.conf UDRBD_BLOCK_DEVICES=yes
on() { __DRBD_NODE__=$1 UDRBD_RUN_DIR=/run/$1 UDRBD_DEVICE_DIR=/run/dev-$1 "\${@:2}"; }
front() { echo "0 16384 $2 /dev/mapper/$1-thick 0 \${3:-}"; }`;

export class LvmPair {
  private constructor(
    private readonly machine: Machine,
    private readonly folder: string,
    /** The files behind /dev/vda and /dev/vdb. */
    readonly disks: readonly string[],
  ) {}

  /** The disks are full of the letter X, as if deleted volumes had been there. */
  static async boot(image: BootImage, { countsInstructions = false } = {}): Promise<LvmPair> {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-lvm-'));
    const disks = HOSTS.map((host) => path.join(folder, host));
    for (const disk of disks) fs.writeFileSync(disk, Buffer.alloc(160 * 2 ** 20, 'X'));
    const hardware = { name: 'guest', disks, forwards: [], hostFiles: true, countsInstructions };
    return new LvmPair(await Machine.boot(image, hardware), folder, disks);
  }

  /** Writes the files of LVM and DRBD. */
  async configure(drbdConf: string): Promise<void> {
    await this.run(`mkdir /run/lvm-conf /run/dev-alpha /run/dev-beta /run/mnt
      echo ${asOneWord(LVM_CONF)} >/run/lvm-conf/lvm.conf
      echo ${asOneWord(drbdConf)} >/run/drbd.conf`);
  }

  /** Afterwards all disks are UpToDate without a sync, which would fill the thin volumes, and alpha is Primary. */
  async setUp(): Promise<void> {
    const commands = [...lvmCommands('alpha', '/dev/vda'), ...lvmCommands('beta', '/dev/vdb')];
    await this.configure(CONFIGURATION);
    await this.run(commands.join('\n'));
    await this.run(`for host in alpha beta; do
        dmsetup create "$host"_front --table "$(front $host linear)"
        on $host drbdadm create-md --force all
        on $host drbdadm up all
      done
      on alpha drbdadm wait-connect all
      on alpha drbdadm new-current-uuid --clear-bitmap thick/0 ${THIN.map((name) => `thin/${minorOf(name)}`).join(' ')}
      on alpha drbdadm primary all`);
  }

  /** The output of a script of bash that has to succeed. `on HOST COMMAND` runs a command on that host. */
  async run(script: string): Promise<string> {
    const inHostFiles = (text: string): string => `chroot /host /bin/bash -c ${asOneWord(text)}`;
    const { status, stdout, stderr } = await this.machine.run(inHostFiles(`${PRELUDE}\n${script}`), PATIENCE);
    if (status === 0) return stdout.trim();
    const logs = await this.machine.run('tail -n 20 /host/run/*/drbdd.log; dmesg | tail -n 5');
    throw new Error(`${script}\nexit ${status}\n${stdout}${stderr}${logs.stdout}`);
  }

  /** KiB that a thin volume takes of its pool. */
  async used(host: HostName, volume: Volume): Promise<number> {
    return Number((await this.run(`dmsetup status ${diskOf(host, volume)}`)).split(' ')[3]) / 2;
  }
  /** While the thick volume drops writes, it reports them as done. */
  async dropWrites(host: HostName, drops: boolean): Promise<void> {
    const table = drops ? `front ${host} flakey '0 3600 1 drop_writes'` : `front ${host} linear`;
    await this.run(
      `dmsetup load ${host}_front --table "$(${table})"; dmsetup resume --nolockfs ${host}_front`,
    );
  }

  async end(): Promise<void> {
    await this.machine.powerOff();
    fs.rmSync(this.folder, { recursive: true });
  }
}

/**
 * A host with systemd as process 1 and our packaged units, in namespaces of its own (boot.sh). What it writes is kept from
 * one boot to the next.
 */
import { execFile, execFileSync, spawn, type ChildProcess } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { whatIsMissing } from '../../src/daemon/block-device/block-device-settings';
import { until } from '../until';
import { areInstalled } from '../programs';

const execute = promisify(execFile);
const SOURCES = path.resolve(__dirname, '../..');
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const HOST_NAME = 'booted';
const tools = [
  'unshare',
  'nsenter',
  'pivot_root',
  'ip',
  'systemctl',
  'systemd-notify',
  'mkfs.ext4',
  'blockdev',
];
/** Of Debian's units, what would concern more than this host. */
const masked = [
  'systemd-journald-audit.socket',
  'systemd-modules-load.service',
  'systemd-update-utmp.service',
];

/** Where the machine has cgroups of version 2. */
function cgroups(): string | undefined {
  const table = fs.readFileSync('/proc/self/mountinfo', 'utf8');
  return /^\d+ \d+ \S+ \/ (\S+) .* - cgroup2 /m.exec(table)?.[1];
}

/** Why this machine cannot boot such a host; undefined if it can. */
export function whatIsMissingToBoot(): string | undefined {
  const missing = whatIsMissing();
  if (missing !== undefined) return missing;
  if (!areInstalled(...tools, '/lib/systemd/systemd')) return 'a program is not installed';
  const top = cgroups();
  if (top === undefined) return 'there are no cgroups of version 2';
  const probe = path.join(top, `udrbd-probe-${process.pid}`);
  try {
    fs.mkdirSync(probe);
    fs.rmdirSync(probe);
    execFileSync('unshare', ['--mount', '--uts', '--ipc', '--net', '--cgroup', '--pid', '--fork', 'true'], {
      stdio: 'pipe',
    });
    return undefined;
  } catch (error) {
    return `no namespaces or cgroups can be made (${String(error).split('\n', 1).join('')})`;
  }
}

const RULES = '/lib/udev/rules.d';
/** Files of the package udev, where it is not installed: UDRBD_UDEV. */
const { UDRBD_UDEV: unpacked } = process.env;
export const hasUdev = fs.existsSync(path.join(unpacked ?? '/', 'bin/udevadm'));

export class SystemdHost {
  private readonly base = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-systemd-'));
  private readonly cgroup = path.join(cgroups() ?? '', path.basename(this.base));
  private process: ChildProcess | undefined;
  /** Process 1, as this machine numbers it. */
  private init = 0;
  private console = '';

  /** Without `isInstalled` it has neither our programs nor our units. */
  constructor(isInstalled = true) {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=2G', 'udrbd', this.base]);
    for (const name of ['upper', 'work', 'root', 'units']) fs.mkdirSync(path.join(this.base, name));
    fs.mkdirSync(this.cgroup);
    this.write('/etc/hostname', `${HOST_NAME}\n`);
    this.write('/etc/fstab', '');
    fs.mkdirSync(this.file('/var/log/journal'), { recursive: true });
    this.installNode();
    for (const name of masked) fs.symlinkSync('/dev/null', this.unit(name));
    if (!isInstalled) return;
    this.installPrograms();
    for (const name of fs.readdirSync(path.join(SOURCES, 'packaging/systemd')))
      fs.copyFileSync(path.join(SOURCES, 'packaging/systemd', name), this.unit(name));
  }
  private installPrograms(): void {
    for (const name of ['bin', 'dist', 'grammar', 'package.json'])
      fs.cpSync(path.join(SOURCES, name), this.file(`/usr/lib/udrbd/${name}`), { recursive: true });
    // In /usr/sbin there may be others of these names.
    for (const folder of ['/usr/bin', '/usr/sbin']) {
      fs.mkdirSync(this.file(folder), { recursive: true });
      for (const name of [
        'udrbd',
        'drbdadm',
        'drbdsetup',
        'drbdmeta',
        'drbdd',
        'drbd-proxy',
        'drbd-proxy-ctl',
      ])
        fs.symlinkSync(`../lib/udrbd/bin/${name}`, path.join(this.file(folder), name));
    }
  }
  private installNode(): void {
    if (PATH.split(':').includes(path.dirname(process.execPath))) return;
    fs.mkdirSync(this.file('/usr/local/bin'), { recursive: true });
    fs.symlinkSync(process.execPath, this.file('/usr/local/bin/node'));
  }

  /** Units of devices as on a machine of its own. Only ours are looked at. */
  addUdev(): void {
    if (unpacked !== undefined)
      for (const folder of ['bin', 'lib'])
        fs.cpSync(path.join(unpacked, folder), this.file(`/usr/${folder}`), {
          recursive: true,
          verbatimSymlinks: true,
        });
    const rules = path.join(this.base, 'rules');
    fs.mkdirSync(rules);
    fs.copyFileSync(path.join(RULES, '99-systemd.rules'), path.join(rules, '99-systemd.rules'));
    fs.cpSync(path.join(SOURCES, 'packaging/udev'), rules, { recursive: true });
    this.writeUnit('systemd-udev-trigger.service', '[Service]\nExecStart=true\n');
  }
  private readonly file = (name: string): string => path.join(this.base, 'upper', name);
  private readonly unit = (name: string): string => path.join(this.base, 'units', name);
  /** Only while the host is off. */
  write(name: string, text: string | Uint8Array): void {
    fs.mkdirSync(path.dirname(this.file(name)), { recursive: true });
    fs.writeFileSync(this.file(name), text);
  }
  writeUnit(name: string, text: string): void {
    fs.writeFileSync(this.unit(name), text);
  }

  async boot(): Promise<void> {
    const child = spawn('sh', [path.join(__dirname, 'boot.sh'), this.base, this.cgroup], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { PATH },
    });
    this.process = child;
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => (this.console += text));
    await until(
      () => `systemd runs: ${this.console}`,
      () => {
        if (child.exitCode !== null) throw new Error(`no boot: ${this.console}`);
        const children = fs.readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'latin1');
        this.init = Number(children.trim());
        return this.init > 0 && fs.readFileSync(`/proc/${this.init}/comm`, 'latin1') === 'systemd\n';
      },
    );
    await until('systemctl is answered', async () => (await this.ask('systemctl', 'list-jobs')).status === 0);
    const { output } = await this.ask('systemctl', 'is-system-running', '--wait');
    if (output !== 'running\n')
      throw new Error(
        `the host is ${output}${(await this.ask('systemctl', '--failed')).output}${this.journal()}`,
      );
  }
  async ask(...words: readonly string[]): Promise<{ readonly status: number; readonly output: string }> {
    const enter = ['-t', String(this.init), '-m', '-u', '-i', '-n', '-p', '-C'];
    const environment = ['env', '-i', '-C', '/', `PATH=${PATH}`, 'LC_ALL=C'];
    try {
      const { stdout } = await execute('nsenter', [...enter, ...environment, ...words], { encoding: 'utf8' });
      return { status: 0, output: stdout };
    } catch (error) {
      const { code, stdout, stderr } = error as { code?: unknown; stdout?: string; stderr?: string };
      return { status: Number(code), output: `${stdout ?? ''}${stderr ?? ''}` };
    }
  }
  /** Output of a shell's commands that must succeed. */
  async sh(text: string): Promise<string> {
    const { status, output } = await this.ask('sh', '-ec', text);
    if (status !== 0) throw new Error(`${text}: exit code ${status}\n${output}\n${this.journal()}`);
    return output;
  }
  /** Shuts the host down as an administrator does; fails if that takes longer than `limit` seconds. */
  async powerOff(limit: number): Promise<void> {
    const began = performance.now();
    await this.sh('systemctl poweroff');
    await until(
      () => `the host is off:\n${this.journal()}`,
      () => this.process?.exitCode !== null || this.process.signalCode !== null,
      180_000,
    );
    this.process = undefined;
    const took = (performance.now() - began) / 1000;
    if (took > limit) throw new Error(`powering off took ${took.toFixed()} s:\n${this.journal()}`);
  }
  /** Of all boots; the very end of each is not in it. */
  journal(): string {
    return execFileSync(
      'journalctl',
      ['-D', this.file('/var/log/journal'), '--no-pager', '-o', 'short-monotonic'],
      {
        encoding: 'utf8',
        stdio: ['ignore', 'pipe', 'ignore'],
        maxBuffer: 1 << 26,
      },
    );
  }

  async destroy(): Promise<void> {
    // A daemon that is killed with the whole host may have to unmount what it serves itself: that never ends.
    if (this.process !== undefined) await this.ask('sh', '-c', 'umount -a -t ext4; systemctl stop drbdd');
    this.process?.kill('SIGKILL');
    await until('everything of the host has ended', () => !fs.existsSync(`/proc/${this.init}`));
    removeCgroup(this.cgroup);
    execFileSync('umount', ['-l', this.base]);
    fs.rmdirSync(this.base);
  }
}
function removeCgroup(folder: string): void {
  for (const entry of fs.readdirSync(folder, { withFileTypes: true }))
    if (entry.isDirectory()) removeCgroup(path.join(folder, entry.name));
  fs.rmdirSync(folder);
}

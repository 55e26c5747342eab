/**
 * Debian 13 with drbd-utils and Pacemaker from its own packages, no Node, and ours (`npm run package deb`), and hosts made of it
 * that boot systemd (hosts.sh). All of it lies in memory.
 */
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { whatIsMissing } from '../../src/daemon/block-device/block-device-settings';
import { until } from '../until';
import { areInstalled } from '../programs';

const execute = promisify(execFile);
const SOURCES = path.resolve(__dirname, '../..');
const PACKAGES = [
  'apt libatomic1 drbd-utils kmod systemd e2fsprogs xfsprogs iproute2 procps curl openssh-server openssh-client',
  'corosync pacemaker pacemaker-cli-utils crmsh resource-agents fence-agents-ipmilan postgresql',
  'qemu-utils libnbd-bin restic borgbackup zstd prometheus-node-exporter monitoring-plugins-contrib',
].join(' ');

/** Why this machine cannot have such hosts; undefined if it can. */
export function whatIsMissingForHosts(): string | undefined {
  const hasPrograms = areInstalled('mmdebstrap', 'ip', 'nsenter', 'unshare', 'dpkg-deb');
  return whatIsMissing() ?? (hasPrograms ? undefined : 'a program is not installed');
}

/** A root that has `PACKAGES` already. */
const { UDRBD_DEBIAN: ready } = process.env;

async function installDebian(release: string, wanted: string, root: string): Promise<void> {
  const options = ['--variant=essential', `--include=${wanted}`, '--aptopt=Acquire::Retries "5"'];
  await execute('mmdebstrap', [...options, '--dpkgopt=force-unsafe-io', release, root], {
    maxBuffer: 1 << 26,
  });
}

async function makePackage(file: string): Promise<void> {
  const program = path.join(SOURCES, 'scripts/make-deb.cjs');
  fs.renameSync((await execute(process.execPath, [program, path.dirname(file)])).stdout.trim(), file);
}

export interface Answer {
  readonly status: number;
  readonly output: string;
}

export class DebianHosts {
  readonly folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-clients-'));
  readonly root = path.join(this.folder, 'debian');
  readonly base = path.join(this.folder, path.basename(this.folder));
  private opened: Promise<unknown> | undefined;

  constructor() {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=4G', 'udrbd', this.folder]);
    for (const each of [this.root, this.base]) fs.mkdirSync(each, { recursive: true });
  }

  /** Debian with the packages that any test needs, and ours as /udrbd.deb. Tests change their root, so each gets a copy. */
  install(): Promise<void> {
    const copy = async (): Promise<void> => {
      const shared =
        ready ?? (await this.madeOnce('debian', (root) => installDebian('trixie', PACKAGES, root)));
      await execute('cp', ['-aT', shared, this.root]);
    };
    return this.addPackage(copy());
  }
  installOnly(release: string, wanted: string): Promise<void> {
    return this.addPackage(installDebian(release, wanted, this.root));
  }
  private async addPackage(rootIsMade: Promise<unknown>): Promise<void> {
    const [made] = await Promise.all([this.madeOnce('udrbd.deb', makePackage), rootIsMade]);
    fs.copyFileSync(made, path.join(this.root, 'udrbd.deb'));
  }
  /** A file or folder that all test files of a run of jest share. It is removed with the run's own folder. */
  private async madeOnce(name: string, make: (place: string) => Promise<void>): Promise<string> {
    const run = process.env.TEST_RUN_OF_UDRBD;
    const parent = run === undefined ? this.folder : path.dirname(run);
    const place = path.join(parent, `shared-${name}`);
    if (fs.existsSync(place)) return place;
    const draft = path.join(fs.mkdtempSync(path.join(parent, 'draft-')), name);
    await make(draft);
    if (!fs.existsSync(place)) fs.renameSync(draft, place);
    return place;
  }
  /** What commands print that run in the root while no host does; they must succeed. */
  async inRoot(script: string): Promise<string> {
    const enter = 'mount -t proc proc "$0/proc"; mount --bind /dev "$0/dev"; exec chroot "$0" sh -ec "$1"';
    const { stdout } = await execute(
      'unshare',
      ['--mount', '--propagation', 'private', 'sh', '-ec', enter, this.root, script],
      { maxBuffer: 1 << 26, env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C', HOME: '/root' } },
    );
    return stdout;
  }

  private hosts(...words: readonly string[]): Promise<{ stdout: string }> {
    return execute('sh', [path.join(__dirname, 'hosts.sh'), this.base, ...words], { maxBuffer: 1 << 26 });
  }
  async boot(name: string, address: string): Promise<void> {
    await (this.opened ??= this.hosts('open'));
    await this.hosts('boot', this.root, name, address);
    await until(`${name} has booted`, async () => (await this.ask(name, 'systemctl list-jobs')).status === 0);
  }
  /** As if its power went off. */
  async kill(name: string): Promise<void> {
    await this.hosts('kill', name);
  }
  /** Its cable: `cut` drops all packets silently, and `bad` is as bad-link.py says. */
  async link(name: string, state: 'cut' | 'bad' | 'good'): Promise<void> {
    await this.hosts('link', name, state);
  }
  /** A file of a host that runs, without starting a program there. */
  read(host: string, file: string): string {
    const pid = fs.readFileSync(path.join(this.base, host, 'init'), 'utf8').trim();
    return fs.readFileSync(`/proc/${pid}/root${file}`, 'utf8');
  }
  /** A host that is off loses all that was ever written on it. */
  async wipe(name: string): Promise<void> {
    await this.hosts('wipe', name);
  }
  /** Onto a host that runs. */
  copyTo(host: string, file: string, place: string): void {
    const words = [path.join(__dirname, 'hosts.sh'), this.base, 'in', host, 'sh', '-c', 'cat >"$0"', place];
    execFileSync('sh', words, { input: fs.readFileSync(file) });
  }
  async ask(host: string, script: string): Promise<Answer> {
    try {
      return { status: 0, output: (await this.hosts('in', host, 'sh', '-ec', script)).stdout };
    } catch (error) {
      const { code, stdout, stderr } = error as { code?: unknown; stdout?: string; stderr?: string };
      return { status: Number(code), output: `${stdout ?? ''}${stderr ?? ''}` };
    }
  }
  /** Output of commands that must succeed. */
  async run(host: string, script: string): Promise<string> {
    const { status, output } = await this.ask(host, script);
    if (status !== 0) throw new Error(`${host}: ${script}: exit code ${status}\n${output}`);
    return output;
  }

  /** `whenOff`: undoes what the test has made in `folder`. */
  async destroy(whenOff?: () => void): Promise<void> {
    try {
      if (this.opened !== undefined) await this.hosts('close');
      whenOff?.();
    } finally {
      spawnSync('umount', ['-l', this.folder]);
      fs.rmdirSync(this.folder);
    }
  }
}

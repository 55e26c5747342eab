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
import { findProgram } from '../../src/daemon/block-device/run-program';
import { until } from '../until';

const execute = promisify(execFile);
const SOURCES = path.resolve(__dirname, '../..');
const packages =
  'apt libatomic1 drbd-utils kmod systemd e2fsprogs iproute2 procps curl corosync pacemaker pacemaker-cli-utils crmsh resource-agents';

/** Why this machine cannot have such hosts; undefined if it can. */
export function whatIsMissingForHosts(): string | undefined {
  const absent = ['mmdebstrap', 'ip', 'nsenter', 'unshare', 'dpkg-deb'].find(
    (name) => findProgram(name) === undefined,
  );
  return whatIsMissing() ?? (absent === undefined ? undefined : `${absent} is not installed`);
}

/** A root with the packages that `install` is asked for. Tests change their root, so each gets a copy. */
const { UDRBD_DEBIAN: ready } = process.env;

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

  /** Debian with its packages and `more` of them, and ours as /udrbd.deb. */
  install(more: string): Promise<void> {
    if (ready === undefined) return this.installOnly('trixie', `${packages} ${more}`);
    return this.addPackage(execute('cp', ['-aT', ready, this.root]));
  }
  installOnly(release: string, wanted: string): Promise<void> {
    return this.addPackage(this.installDebian(release, wanted));
  }
  private async addPackage(rootIsMade: Promise<unknown>): Promise<void> {
    const [made] = await Promise.all([this.makePackage(), rootIsMade]);
    fs.copyFileSync(made, path.join(this.root, 'udrbd.deb'));
  }
  private async installDebian(release: string, wanted: string): Promise<void> {
    const options = ['--variant=essential', `--include=${wanted}`, '--aptopt=Acquire::Retries "5"'];
    await execute('mmdebstrap', [...options, '--dpkgopt=force-unsafe-io', release, this.root], {
      maxBuffer: 1 << 26,
    });
  }
  /** Release 0.2 depends on a package `nodejs`, which its users took from elsewhere: this makes /nodejs.deb. */
  async packNode(): Promise<void> {
    const tree = path.join(this.root, 'nodejs');
    for (const name of ['DEBIAN', 'usr/bin']) fs.mkdirSync(path.join(tree, name), { recursive: true });
    fs.copyFileSync(process.execPath, path.join(tree, 'usr/bin/node'));
    fs.writeFileSync(
      path.join(tree, 'DEBIAN/control'),
      `Package: nodejs\nVersion: ${process.versions.node}\nArchitecture: all\nMaintainer: udrbd\nDescription: Node.js\n`,
    );
    await this.inRoot('dpkg-deb -Znone -b /nodejs && rm -r /nodejs');
  }
  private async makePackage(): Promise<string> {
    const program = path.join(SOURCES, 'scripts/make-deb.cjs');
    return (await execute(process.execPath, [program, this.folder])).stdout.trim();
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

/** A daemon that is asked to end while its devices are in use: it says by whom, and waits. */
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { whatIsMissing } from '../../src/daemon/block-device/block-device-settings';
import { makeReady } from '../../src/lab/ready-cluster';
import { until } from '../until';
import { Cluster, daemonsBelow } from './cluster';
import { mountsFileSystems } from '../mount-turns';

mountsFileSystems();

const missing = whatIsMissing();
if (missing !== undefined) process.stderr.write(`SKIPPED: no test of the end under a mount: ${missing}\n`);
const onMachine = missing === undefined ? test : test.skip;

const MiB = 1024 * 1024;
const DATA = Buffer.alloc(4 * MiB, 'not yet written back. ');

/** One host, whose daemon has a device `drbd0` in a directory of its own if `blockDevices` is `yes`. */
class Ending {
  private point: string | undefined;

  private constructor(
    readonly cluster: Cluster,
    private readonly pid: number,
  ) {}
  static async start(blockDevices: 'yes' | 'no', wait: number): Promise<Ending> {
    const cluster = await Cluster.create(1);
    const devices = `UDRBD_DEVICE_DIR=${path.join(cluster.host(0).directory, 'dev')}`;
    const environment = [devices, `UDRBD_BLOCK_DEVICES=${blockDevices}`, `UDRBD_STOP_WAIT=${wait}`];
    await cluster.run(0, 'env', ...environment, 'drbdd', '-d');
    await makeReady(cluster.lab);
    return new Ending(cluster, cluster.daemon(0));
  }
  get log(): string {
    return this.cluster.log(0);
  }
  ask(): void {
    process.kill(this.pid, 'SIGTERM');
  }
  async says(text: string): Promise<void> {
    await until(
      () => `'${text}' in ${this.log}`,
      () => this.log.includes(text),
    );
  }
  async over(): Promise<void> {
    await until('the daemon has ended', () => !daemonsBelow(this.cluster.lab.directory).includes(this.pid));
    expect(this.log).toMatch(/drbdd ended\n$/);
  }

  async end(): Promise<void> {
    if (this.point !== undefined) spawnSync('umount', ['-l', this.point]);
    await this.cluster.destroy();
  }

  /** Makes a file system with a file in it that is only in the page cache. */
  writeToFileSystem(): string {
    const { directory } = this.cluster.host(0);
    const [node, point] = [path.join(directory, 'dev/drbd0'), path.join(directory, 'my mnt')];
    fs.mkdirSync(point);
    this.point = point;
    execFileSync('mkfs.ext4', ['-q', node]);
    execFileSync('mount', [node, point]);
    fs.writeFileSync(path.join(point, 'file'), DATA);
    return point;
  }
  /** The file as the disk below has it. */
  fileOnDisk(): Buffer {
    const { disk } = this.cluster.host(0);
    execFileSync('e2fsck', ['-p', disk]);
    return execFileSync('debugfs', ['-R', 'cat /file', disk], { maxBuffer: 1 << 25, stdio: 'pipe' });
  }
}

onMachine('a mounted file system is named and waited for, and works until it is unmounted', async () => {
  const host = await Ending.start('yes', 600);
  const point = host.writeToFileSystem();
  try {
    host.ask();
    await host.says(`waits up to 600 s for users of its devices: r0/0 (`);
    expect(host.log).toContain(`mounted on ${point}`);
    fs.writeFileSync(path.join(point, 'later'), DATA, { flush: true });
    const { exitCode, stderr } = await host.cluster.ask(0, 'drbdadm', 'down', 'r0');
    expect(exitCode).toBe(11);
    expect(stderr).toContain('Device is held open by someone');
    execFileSync('umount', [point]);
    await host.over();
    expect(host.log).not.toContain('takes devices from their users');
    expect(host.fileOnDisk().equals(DATA)).toBe(true);
  } finally {
    await host.end();
  }
});

onMachine('asked again it does not wait, and what the file system kept is on disk all the same', async () => {
  const host = await Ending.start('yes', 600);
  const point = host.writeToFileSystem();
  try {
    host.ask();
    await host.says('waits up to 600 s');
    host.ask();
    await host.over();
    expect(host.log).toContain('takes devices from their users, since a second stop signal arrived: r0/0');
    execFileSync('umount', [point]);
    expect(host.fileOnDisk().equals(DATA)).toBe(true);
  } finally {
    await host.end();
  }
});

test('an NBD client is waited for until it has flushed what it wrote', async () => {
  const host = await Ending.start('no', 600);
  try {
    const client = await host.cluster.open(0);
    await client.write(0, DATA.subarray(0, MiB));
    host.ask();
    await host.says('r0/0: an NBD client that has not flushed what it wrote');
    await client.write(MiB, DATA.subarray(0, MiB));
    await client.flush();
    await host.over();
    expect(host.log).not.toContain('takes devices from their users');
  } finally {
    await host.end();
  }
});

test('a client that never flushes is waited for no longer than was stated', async () => {
  const host = await Ending.start('no', 1);
  try {
    const client = await host.cluster.open(0);
    await client.write(0, DATA.subarray(0, MiB));
    host.ask();
    await host.over();
    expect(host.log).toContain('takes devices from their users, since 1 s have passed: r0/0');
    expect(fs.readFileSync(host.cluster.host(0).disk).subarray(0, MiB).equals(DATA.subarray(0, MiB))).toBe(
      true,
    );
    const { exitCode, stderr } = await host.cluster.ask(0, 'env', 'UDRBD_STOP_WAIT=soon', 'drbdd');
    expect(exitCode).toBe(78);
    expect(stderr).toContain('UDRBD_STOP_WAIT is not 0 to 86400 seconds: soon');
  } finally {
    await host.end();
  }
});

/** Two hosts on one kernel, as containers are: the same paths in each, and loop devices that all of them see. Needs root. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { whatIsMissing } from '../../src/daemon/block-device/block-device-settings';
import { until } from '../until';
import { copiesMounts } from '../mount-turns';

copiesMounts();

const missing = whatIsMissing();
if (missing !== undefined) process.stderr.write(`SKIPPED: no test of containers: ${missing}\n`);
const onMachine = missing === undefined ? test : test.skip;

const bin = path.join(__dirname, '../../bin');
const TEXT = 24;

const configuration = (folder: string): string => `resource r0 {
  device minor 0; disk ${folder}/disk; meta-disk internal;
  on alpha { node-id 0; address 127.0.0.1:7; }
  on beta { node-id 1; address 127.0.0.1:9; }
}
`;

class Container {
  private constructor(
    private readonly folder: string,
    private readonly holder: ChildProcess,
  ) {}

  /** `folder` is the same for all: what is in it is not. */
  static async start(folder: string, name: string): Promise<Container> {
    const script =
      'mount -t tmpfs none "$0" && cd "$0" && mkdir -m 700 run dev && truncate -s 16M disk && echo ready && exec sleep 1000';
    const holder = spawn('unshare', ['-m', 'sh', '-c', script, folder], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    await new Promise((resolve) => holder.stdout.once('data', resolve));
    const container = new Container(folder, holder);
    container.run('cat >drbd.conf; drbdadm create-md r0', configuration(folder));
    container.bringUp();
    container.write(`data of ${name}`);
    return container;
  }
  run(script: string, input = ''): string {
    const { folder, holder } = this;
    return execFileSync('nsenter', ['-m', '-t', String(holder.pid), 'sh', '-ec', `cd ${folder}; ${script}`], {
      encoding: 'latin1',
      input,
      timeout: 30_000,
      stdio: ['pipe', 'pipe', 'pipe'],
      env: {
        PATH: `${bin}:${process.env.PATH ?? ''}`,
        UDRBD_RUN_DIR: `${folder}/run`,
        UDRBD_DEVICE_DIR: `${folder}/dev`,
        UDRBD_BLOCK_DEVICES: 'yes',
        UDRBD_CONFIG: `${folder}/drbd.conf`,
        UDRBD_RESIDENT: 'no',
        __DRBD_NODE__: 'alpha',
      },
    });
  }
  bringUp(): void {
    this.run('drbdadm up r0; drbdadm disconnect r0; drbdadm primary --force r0');
  }
  write(text: string): void {
    this.run(`printf '%-${TEXT}s' '${text}' | dd of=dev/drbd0 bs=512 conv=sync,fsync status=none`);
  }
  read(): string {
    return this.run(`head -c ${TEXT} dev/drbd0`).trim();
  }
  /** The daemon is asked to end first. */
  async end(): Promise<void> {
    this.run(
      'pid=$(cat run/drbdd.pid) && kill $pid && while kill -0 $pid 2>/dev/null; do sleep 0.1; done || :',
    );
    this.holder.kill('SIGKILL');
    await until('the end of a container', () => this.holder.signalCode !== null);
  }
}

onMachine('a daemon that starts again leaves the devices of other containers alone', async () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-box-'));
  const containers: Container[] = [];
  try {
    const one = await Container.start(folder, 'one');
    containers.push(one);
    const two = await Container.start(folder, 'two');
    containers.push(two);
    const node = one.run('stat -c %t:%T dev/drbd0');
    two.run('touch run/no-restart && kill -9 $(cat run/drbdd.pid) && flock run true');
    two.bringUp();
    expect([one.read(), two.read()]).toEqual(['data of one', 'data of two']);
    // A new device of the one must not be what the other one's name leads to.
    two.run('drbdadm down r0');
    two.bringUp();
    two.write('new data of two');
    one.write('new data of one');
    expect([one.read(), two.read()]).toEqual(['new data of one', 'new data of two']);
    expect(one.run('stat -c %t:%T dev/drbd0')).toBe(node);
  } finally {
    for (const container of containers) await container.end();
    fs.rmSync(folder, { recursive: true, force: true });
  }
});

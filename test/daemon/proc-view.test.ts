/** `/proc/drbd` and the module's line in `/proc/modules`, for one program and what it starts. Needs root and FUSE. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { whatIsMissing } from '../../src/daemon/block-device/block-device-settings';
import { copiesMounts } from '../mount-turns';

copiesMounts();

const missing = whatIsMissing();
if (missing !== undefined) process.stderr.write(`SKIPPED: no /proc/drbd: ${missing}\n`);
const onMachine = missing === undefined ? test : test.skip;
const bin = path.join(__dirname, '../../bin');

onMachine('a program finds /proc/drbd while the daemon runs, and everything else as it was', () => {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-proc-'));
  const run = path.join(directory, 'run');
  const env = {
    ...process.env,
    UDRBD_RUN_DIR: run,
    UDRBD_BLOCK_DEVICES: 'no',
    PATH: `${bin}:${process.env.PATH}`,
  };
  const sh = (script: string): string => execFileSync('sh', ['-c', script], { env, encoding: 'utf8' });
  const end = (): string =>
    sh(
      'pid=$(cat "$UDRBD_RUN_DIR/drbdd.pid") && kill $pid; while kill -0 $pid 2>/dev/null; do sleep 0.1; done',
    );
  fs.mkdirSync(run, { mode: 0o700 });
  try {
    expect(sh('with-proc-drbd test -e /proc/drbd || echo none')).toBe('none\n');
    sh('drbdd --detach; drbdsetup new-resource r0 0; drbdsetup new-minor r0 7 0');
    expect(sh('with-proc-drbd cat /proc/drbd')).toBe(sh('drbdsetup proc-drbd'));
    expect(sh('with-proc-drbd cat /proc/drbd')).toMatch(/^ 7: cs:Unconfigured$/m);
    expect(
      sh(
        `with-proc-drbd sh -c 'grep -c "^drbd " /proc/modules; cat /proc/self/comm; ls /proc | grep -cx $$'`,
      ),
    ).toBe('1\ncat\n1\n');
    expect(sh('with-proc-drbd cat /sys/module/drbd/version')).toBe(
      sh("drbdadm --version | sed -n 's/^DRBD_KERNEL_VERSION=//p'"),
    );
    expect(sh('with-proc-drbd ls /sys/module').trim().split('\n').sort()).toEqual(
      [...fs.readdirSync('/sys/module'), 'drbd'].sort(),
    );
    const helper = '/sys/module/drbd/parameters/usermode_helper';
    expect(sh(`with-proc-drbd cat ${helper}`)).toBe(`${bin}/drbdadm\n`);
    sh(`with-proc-drbd sh -c 'echo -n disabled >${helper}'`);
    expect(sh(`with-proc-drbd cat ${helper}`)).toBe('disabled');
    expect(fs.existsSync('/proc/drbd')).toBe(false);
    end();
    expect(sh('with-proc-drbd ls -d /proc/drbd /sys/module/drbd 2>/dev/null || echo none')).toBe('none\n');
  } finally {
    sh('cd "$UDRBD_RUN_DIR-proc"; umount -l view block module real real-block real-module');
    fs.rmSync(directory, { recursive: true, force: true });
  }
});

test('with-proc-drbd answers --help without mounting anything', () => {
  const env = { ...process.env, UDRBD_RUN_DIR: '/dev/null/run' };
  const help = execFileSync(path.join(bin, 'with-proc-drbd'), ['--help'], { env, encoding: 'utf8' });
  expect(help).toMatch(/^usage: with-proc-drbd COMMAND/);
});

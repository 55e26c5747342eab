/** A lab with block devices, driven by shell commands as its users do. Needs root, /dev/fuse and loop devices. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { whatIsMissing } from '../../src/daemon/block-device/block-device-settings';
import { Running } from '../running';
import { LabDriver, untilMatches } from './lab-driver';
import { withPrograms } from '../programs';

export const bin = path.join(__dirname, '../../bin');
/** `on` is `udrbd lab exec` without the start of another Node. */
const FUNCTIONS = `
lab() { udrbd lab "$@"; }
on() {
  __DRBD_NODE__=$1 UDRBD_RUN_DIR=$UDRBD_LAB/$1/run UDRBD_CONFIG=$UDRBD_LAB/drbd.conf \\
    UDRBD_BLOCK_DEVICES=yes UDRBD_DEVICE_DIR=$UDRBD_LAB/$1/dev "\${@:2}"
}`;

/** `test`, or `test.skip` with a message where the machine lacks something. */
export function testWith(what: string, programs: readonly string[], lacking?: string): typeof test {
  const missing = whatIsMissing() ?? lacking;
  if (missing !== undefined) process.stderr.write(`SKIPPED: no test of ${what}: ${missing}\n`);
  return missing === undefined ? withPrograms(...programs) : test.skip;
}

/** FUSE sends requests again from Linux 6.9 on. */
export function oldKernel(): string | undefined {
  const [major = 0, minor = 0] = os.release().split('.').map(Number);
  return major * 1000 + minor < 6009 ? 'Linux is older than 6.9' : undefined;
}

export interface Outcome {
  readonly failed: boolean;
  readonly output: string;
}

/** Scripts have `$A` and `$B`, the devices of alpha and beta, `on HOST COMMAND...`, `lab`, and an empty folder `mnt`. */
export class DeviceLab extends LabDriver {
  readonly folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-dev-'));
  protected readonly directory = `${this.folder}/lab`;

  /** `options`: of `udrbd lab up`. `variables`: for the daemons; `PROGRAMS` is another release's `bin`. */
  static async run(options: string, use: (lab: DeviceLab) => Promise<void>, variables = {}): Promise<void> {
    const lab = new DeviceLab(variables);
    try {
      await lab.sh(`mkdir mnt && lab up --block-devices ${options}`);
      // A command that starts a daemon may take long on a busy machine.
      lab.editConfig(/^global {/m, '$& cmd-timeout-short 120;');
      await use(lab);
    } catch (error) {
      process.stderr.write(`${lab.logs(60)}${String(error)}\n`);
      throw error;
    } finally {
      await lab.attempt('mountpoint -q mnt && umount -l mnt');
      await lab.sh('lab down && cd / && rm -rf --one-file-system "$OLDPWD"');
    }
  }
  private constructor(private readonly variables: Readonly<Record<string, string>>) {
    super();
  }

  async attempt(script: string): Promise<Outcome> {
    const device = (host: string): string => `${this.directory}/${host}/dev/drbd0`;
    const own = { A: device('alpha'), B: device('beta'), UDRBD_LAB: this.directory };
    const env = {
      ...process.env,
      ...this.variables,
      ...own,
      PATH: `${this.variables.PROGRAMS ?? bin}:${process.env.PATH}`,
    };
    const bash = new Running(['bash', '-c', `${FUNCTIONS}\n${script}`], { cwd: this.folder, env });
    return { failed: (await bash.status) !== 0, output: bash.stdout + bash.stderr };
  }
  /** The output of a script that must succeed. */
  async sh(script: string): Promise<string> {
    const { failed, output } = await this.attempt(script);
    if (failed) throw new Error(`${script}\n${output}`);
    return output.trim();
  }
  /** The output of a script that must fail. */
  async refused(script: string): Promise<string> {
    const { failed, output } = await this.attempt(script);
    if (!failed) throw new Error(`did not fail: ${script}\n${output}`);
    return output.trim();
  }
  untilSays(script: string, wanted: RegExp): Promise<void> {
    return untilMatches(wanted, async () => (await this.attempt(script)).output);
  }
}

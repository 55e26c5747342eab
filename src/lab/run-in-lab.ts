/** `lab run`: a lab for one command, which is always taken down, also when this program is killed. */
import { type ChildProcess, spawn } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { Recorder } from './artifacts';
import { destroyLab, type Lab, LabError } from './lab';
import { hostAddresses, hostEnvironment, programDirectory } from './lab-host';
import { runProgram } from './lab-shell';
import { newLab, type Wishes } from './new-lab';

/** Paths of sockets end somewhere: a deep folder for temporary files is of no use. */
const DEEPEST = 40;

function temporaryDirectory(): string {
  const usual = os.tmpdir();
  const folder = Buffer.byteLength(usual) > DEEPEST ? '/tmp' : usual;
  try {
    return fs.mkdtempSync(path.join(folder, 'udrbd-run-'));
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new LabError(`Cannot create a lab in ${folder}: ${reason}. Set TMPDIR to another folder.`);
  }
}

/** Reads what we say; if we are gone without a last word, the command and the lab have to go, too. */
const KEEPER = `while read -r word; do
  case $word in done) exit ;; over) job= ;; *) job=$word ;; esac
done
[ -z "$job" ] || kill "$job"
exec "$@"`;

/** A shell with a session of its own: it outlives whatever kills a whole job. */
function keeper(directory: string): ChildProcess {
  const program = path.join(programDirectory(), 'udrbd');
  const down = [process.execPath, program, 'lab', 'down', '--dir', directory];
  const child = spawn('/bin/sh', ['-c', KEEPER, 'udrbd-lab-keeper', ...down], {
    detached: true,
    cwd: '/',
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  child.unref();
  return child;
}

export interface RunWishes extends Wishes {
  readonly artifacts?: string;
}

export async function runInLab(words: readonly string[], wishes: RunWishes): Promise<number> {
  const directory = temporaryDirectory();
  const guard = keeper(directory);
  let lab: Lab | undefined;
  let recorder: Recorder | undefined;
  try {
    recorder = wishes.artifacts === undefined ? undefined : new Recorder(path.resolve(wishes.artifacts));
    lab = await newLab(directory, wishes);
    recorder?.begin(lab);
    const code = await runProgram(words, environment(lab), (pid) => guard.stdin?.write(`${pid}\n`));
    guard.stdin?.write('over\n');
    return code;
  } finally {
    if (lab !== undefined) {
      await recorder?.end(lab);
      await destroyLab(lab);
    }
    fs.rmSync(directory, { recursive: true, force: true });
    guard.stdin?.end('done\n');
  }
}

/** The command runs beside the hosts: `udrbd lab exec alpha -- ...` finds them. */
function environment(lab: Lab): NodeJS.ProcessEnv {
  const [first] = lab.hosts;
  if (first === undefined) throw new LabError('This lab has no hosts.');
  const { UDRBD_LAB, PATH } = hostEnvironment(first, lab.configFile);
  return { ...process.env, UDRBD_LAB, UDRBD_HOSTS: hostAddresses(lab.hosts), PATH };
}

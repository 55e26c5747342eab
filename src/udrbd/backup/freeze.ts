/** File systems are frozen by a shell of their own, which thaws them whatever becomes of this process. */
import { spawn } from 'node:child_process';
import { SetupError } from '../setup-error';
import { exitOf } from './guardian';

/** Seconds. */
const LONGEST = 10;
/** What somebody else has frozen is not thawed. */
const SCRIPT = `trap '' HUP INT TERM PIPE; PATH=$PATH:/usr/sbin:/sbin
fsfreeze --freeze "$1" || exit
echo
timeout --foreground --signal=KILL ${LONGEST} cat; late=$?
[ $late = 0 ] || echo "it was thawed after ${LONGEST} s, before the backup had begun" >&2
fsfreeze --unfreeze "$1" && exit $late`;

export async function whileFrozen<Result>(
  [point, ...others]: readonly string[],
  work: () => Promise<Result>,
): Promise<Result> {
  if (point === undefined) return work();
  const shell = spawn('/bin/sh', ['-c', SCRIPT, 'udrbd', point], { detached: true });
  let complaint = '';
  shell.stderr.on('data', (text: Buffer) => (complaint += text.toString()));
  shell.stdin.on('error', () => undefined);
  const closed = new Promise((resolve) => shell.once('close', resolve));
  const ended = exitOf(shell).then(async (problem) => {
    await closed;
    if (problem !== undefined)
      throw new SetupError(`--freeze failed on ${point}: ${complaint.trim() || problem}`);
  });
  await Promise.race([ended, new Promise((resolve) => shell.stdout.once('data', resolve))]);
  shell.stdout.resume();
  try {
    return await whileFrozen(others, work);
  } finally {
    shell.stdin.end();
    await ended;
  }
}

/** File systems are frozen by a shell of their own, which thaws them whatever becomes of this process. */
import fs from 'node:fs';
import { failureOf, startProgram } from '../program/run-to-end';
import { say } from '../program/write-line';
import { SetupError } from '../command/setup-error';
import { fileSystemsOn, type OpenedMount, usersText } from './mounts';
import { type Subject } from '../command/subject';

/** Seconds. */
const LONGEST = 10;
/** Descriptor 3 is the file system. What somebody else has frozen is not thawed. */
const SCRIPT = `trap '' HUP INT TERM PIPE; PATH=$PATH:/usr/sbin:/sbin
fsfreeze --freeze /proc/self/fd/3 || exit
echo
timeout --foreground --signal=KILL ${LONGEST} cat; late=$?
[ $late = 0 ] || echo "it was thawed after ${LONGEST} s, before the backup had begun" >&2
fsfreeze --unfreeze /proc/self/fd/3 && exit $late`;

/** Those of all volumes. Throws if a volume is in use by something that cannot be frozen. */
export async function fileSystemsToFreeze(subject: Subject): Promise<readonly OpenedMount[]> {
  const { directory, devices, resource, host, control } = subject;
  const found = fileSystemsOn(
    directory,
    devices.map(({ minor }) => minor),
  );
  if (found.length === 0)
    throw new SetupError(
      `--freeze finds no file system of ${resource.name} mounted on ${host}. Run it where that is mounted, or leave --freeze out`,
    );
  const openers = await control.openers(resource.name);
  for (const { minor, volume } of devices.filter(
    (one) => !found.some(({ minors }) => minors.includes(one.minor)),
  )) {
    const users = openers.filter((opener) => opener.minor === minor && opener.writable);
    const name = `${resource.name}/${volume}`;
    if (users.length > 0)
      throw new SetupError(
        `--freeze finds no file system of ${name}, which is in use by ${usersText(directory, users)}. Leave --freeze out, or name a volume`,
      );
    say(2, `${name} is not in use, so there is nothing to freeze.`);
  }
  return found;
}

/** Closes the descriptors, which would keep the file systems from being unmounted. */
export async function whileFrozen<Result>(
  [mount, ...others]: readonly OpenedMount[],
  work: () => Promise<Result>,
): Promise<Result> {
  if (mount === undefined) return work();
  const shell = startProgram(['/bin/sh', '-c', SCRIPT], {
    detached: true,
    stdio: ['pipe', 'pipe', 'pipe', mount.fd],
  });
  fs.closeSync(mount.fd);
  const ended = failureOf(shell, 'fsfreeze').then((problem) => {
    if (problem !== undefined)
      throw new SetupError(`--freeze failed on ${mount.point}: ${problem.replace('/proc/self/fd/3: ', '')}`);
  });
  await Promise.race([ended, new Promise((resolve) => shell.stdout?.once('data', resolve))]);
  shell.stdout?.resume();
  try {
    return await whileFrozen(others, work);
  } finally {
    shell.stdin?.end();
    await ended;
  }
}

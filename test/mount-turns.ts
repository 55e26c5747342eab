/**
 * A new mount namespace copies every mount of the machine, and so keeps the file system of a test that runs beside it
 * mounted after that test's `umount`. Test files of the two kinds therefore take turns.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';

const LONGEST_WAIT = 1_200_000;

function takeTurn(mode: '--shared' | '--exclusive'): void {
  let holder: ChildProcess | undefined;
  beforeAll(async () => {
    // The lock is on this file, and ends with the standard input of `cat`.
    const child = spawn('flock', [mode, __filename, 'cat'], { stdio: ['pipe', 'pipe', 'inherit'] });
    holder = child;
    child.stdin.write('\n');
    await once(child.stdout, 'data');
  }, LONGEST_WAIT);
  afterAll(() => void holder?.stdin?.end());
}

/** For a test file that unmounts a file system and expects its device to be free. */
export const mountsFileSystems = (): void => takeTurn('--exclusive');
/** For a test file that makes mount namespaces. */
export const copiesMounts = (): void => takeTurn('--shared');

/** For a new namespace: its copies of the file systems on labs' devices, whose tests take no turns. */
export const DROP_MOUNTS =
  'findmnt -rno TARGET | grep /udrbd-dev- | grep -e /mnt -e /live -e /copy | xargs -r umount -l';

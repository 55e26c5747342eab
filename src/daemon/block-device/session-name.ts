/**
 * The name of the directory with the files behind a daemon's block devices. It has to be unique on the machine: hosts in containers
 * have the same paths, and the kernel shows whose loop device it is by path only. It has to last across reboots, too: LVM's devices
 * file knows a loop device by that path. So it is made of the run directory and the mount namespace.
 */
import { createHash, randomUUID } from 'node:crypto';
import fs from 'node:fs';

/** The number of the first mount namespace depends on the kernel's version. All later ones have higher numbers than this. */
const FIRST_NAMESPACE = 0xf0000001;

/** False also where process 1 may not be looked at. */
function isInChroot(): boolean {
  try {
    const [ours, first] = [fs.statSync('/'), fs.statSync('/proc/1/root')];
    return ours.dev !== first.dev || ours.ino !== first.ino;
  } catch {
    return false;
  }
}

let view: string | undefined;

/** Differs between processes for which the same path may be different directories. */
function viewOfFiles(): string {
  if (isInChroot()) return randomUUID();
  return String(Math.max(fs.statSync('/proc/self/ns/mnt').ino, FIRST_NAMESPACE));
}

/** `runDirectory` has no symbolic links. LVM has stored the result: it must stay the same in every release. */
export function sessionName(runDirectory: string, seenAs = (view ??= viewOfFiles())): string {
  return createHash('sha256').update(`${seenAs} ${runDirectory}`).digest('hex').slice(0, 16);
}

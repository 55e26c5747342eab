import { hash } from 'node:crypto';
import fs from 'node:fs';

const MARK_BYTES = 16;

/** The same in all workers of a node, and different on another node, even on one with the same name or on the same machine. */
export function challengeMarkOf(runDirectory: string, nodeName: string): Uint8Array {
  const boot = fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8');
  const { dev, ino } = fs.statSync(runDirectory);
  return hash('sha256', `${boot} ${dev} ${ino} ${nodeName}`, 'buffer').subarray(0, MARK_BYTES);
}

/** A progress bar on standard error, if that is a terminal. */
import tty from 'node:tty';
import { writeOutput } from '../program/write-output';

const WIDTH = 30;

/** A share of 1 takes it away. */
export function showProgress(share: number): void {
  if (!tty.isatty(2)) return;
  const bar = `rehearsing [${'#'.repeat(Math.floor(share * WIDTH)).padEnd(WIDTH, '.')}] ${Math.floor(share * 100)}%`;
  writeOutput(2, Buffer.from(`\r\x1b[K${share < 1 ? bar : ''}`));
}

/** Starting the other programs of this installation. */
import path from 'node:path';
import { daemonCommand } from '../../channel/start-daemon';

export function supervisorCommand(): string[] {
  const launcher = daemonCommand({}).at(-1) ?? '';
  const name = 'udrbd-supervisor';
  // It has little to compute, and the compilers and a young generation that grows cost megabytes.
  const small = ['--no-opt', '--no-sparkplug', '--optimize-for-size', '--max-semi-space-size=1'];
  return [process.execPath, ...small, path.join(path.dirname(launcher), 'start.cjs'), name, name];
}

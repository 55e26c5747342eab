/** Starting the other programs of this installation. */
import path from 'node:path';
import { daemonCommand } from '../../control/channel/start-daemon';

export function supervisorCommand(): string[] {
  const launcher = daemonCommand({}).at(-1) ?? '';
  const name = 'udrbd-supervisor';
  return [process.execPath, path.join(path.dirname(launcher), 'start.cjs'), name, name];
}

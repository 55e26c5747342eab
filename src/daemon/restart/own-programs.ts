/** Starting the other programs of this installation. */
import path from 'node:path';
import { daemonCommand } from '../../control/channel/start-daemon';

/** The arguments with which Node runs one of the bundles in dist/. */
export function bundleArguments(bundle: string): string[] {
  const launcher = daemonCommand({}).at(-1) ?? '';
  return [path.join(path.dirname(launcher), 'start.cjs'), bundle, bundle];
}

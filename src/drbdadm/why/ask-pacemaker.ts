/** What Pacemaker on this machine says of its resources. */
import fs from 'node:fs';
import { runNow } from '../../program/run-to-end';
import { type Management, managementOf, parseCib } from '../../diagnosis/cib';

const STORED = '/var/lib/pacemaker/cib/cib.xml';
const STOPPED = { reason: 'Pacemaker is stopped', command: 'systemctl start pacemaker' };

/** Asks once, and only where Pacemaker has ever run. One that is stopped has left its configuration behind. */
export function askPacemaker(
  node: string,
  env: NodeJS.ProcessEnv,
): (resource: string) => Management | undefined {
  let stored: string;
  try {
    stored = fs.readFileSync(STORED, 'utf8');
  } catch {
    return () => undefined;
  }
  const options = { timeout: 10_000, env: { ...env, PATH: `${env.PATH}:/usr/sbin` } };
  const { exitCode, stdout, error } = runNow(['cibadmin', '--query'], options);
  if (error !== undefined) return () => undefined;
  const cib = parseCib(exitCode === 0 ? stdout : stored);
  return (resource) => {
    const found = managementOf(cib, resource, node);
    return exitCode === 0 ? found : found && { keptDown: STOPPED };
  };
}

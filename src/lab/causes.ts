/** What `drbdadm why` knows of a lab's hosts. */
import { causesOn } from '../drbdadm/why/causes';
import { hostState } from './daemons';
import { type Lab } from './lab';
import { hostEnvironment } from './lab-host';

export async function causes({ hosts, configFile }: Lab): Promise<readonly string[]> {
  const running = hosts.filter((host) => hostState(host) === 'up');
  const asked = running.map((host) => causesOn({ name: host.name, env: hostEnvironment(host, configFile) }));
  return (await Promise.all(asked)).flat();
}

/** The ports that firewalld or ufw would keep the other nodes from. Whom to let in is the administrator's decision. */
import { listed } from '../cluster';
import { type Joining } from './joining';
import { ask, isInstalled } from '../../command/programs';

const COROSYNC_PORT = '5405/udp';

export function firewallWarnings({ cluster, me }: Joining): string[] {
  const ports = [`${me.port}/tcp`, ...(cluster.manager === 'pacemaker' ? [COROSYNC_PORT] : [])];
  const warning = (firewall: string, closed: readonly string[], command: string): string[] =>
    closed.length === 0
      ? []
      : [`${firewall} may block ${listed(closed)}, which the other nodes must reach. To open: ${command}`];
  if (isInstalled('firewall-cmd') && ask('firewall-cmd', '--state') !== undefined) {
    const isOpen = (port: string): boolean =>
      ask('firewall-cmd', `--query-port=${port}`) !== undefined ||
      (port === COROSYNC_PORT && ask('firewall-cmd', '--query-service=high-availability') !== undefined);
    const closed = ports.filter((port) => !isOpen(port));
    const words = closed.map((port) => `--add-port=${port}`).join(' ');
    return warning('firewalld', closed, `firewall-cmd ${words} && firewall-cmd --permanent ${words}`);
  }
  const rules = (isInstalled('ufw') && ask('ufw', 'status')) || '';
  const isAllowed = (port: string): boolean => new RegExp(`\\b${port}\\b.* (ALLOW|LIMIT)`).test(rules);
  const closed = /^Status: active/.test(rules) ? ports.filter((port) => !isAllowed(port)) : [];
  return warning('ufw', closed, closed.map((port) => `ufw allow ${port}`).join(' && '));
}

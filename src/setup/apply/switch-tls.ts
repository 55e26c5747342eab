/** TLS can be turned on or off only for a connection that is down. */
import { install, planInstallation } from '../join/install-resource';
import { type Joining } from '../join/joining';
import { run } from '../../command/programs';

function forEach({ cluster }: Joining, peers: readonly string[], command: string): void {
  for (const peer of peers) run('drbdadm', command, `${cluster.name}:${peer}`);
}

/** At this end of the connections to `peers`. They stay down: an end that meets the other kind gives up. */
export function switchTls(joining: Joining, peers: readonly string[]): void {
  install(planInstallation(joining));
  forEach(joining, peers, 'disconnect');
  forEach(joining, peers, 'net-options');
}

export const connect = (joining: Joining, peers: readonly string[]): void =>
  forEach(joining, peers, 'connect');

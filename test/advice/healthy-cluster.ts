/** A healthy cluster whose Primary is alpha, for one chosen fault, and what `why` says on its hosts. */
import { diagnoseHost } from '../../src/diagnosis/diagnose';
import { type HostState } from '../../src/diagnosis/host-state';
import { whyText } from '../../src/drbdadm/why/why-text';
import { TroubledCluster } from './bad-states';
import { type Shape, type SimulatedNode } from './simulated-node';

export const SETTLE = 20_000;

export function clusterOf(hosts: number, more: Partial<Shape> = {}): TroubledCluster {
  const net = { 'ping-int': 2, 'connect-int': 2 };
  return new TroubledCluster(1, {
    hosts,
    disks: hosts,
    volumes: [0],
    resource: { 'auto-promote': false },
    net,
    ...more,
  });
}
export const said = (state: HostState): string =>
  whyText(state, Infinity).replace(/\nHow it came about.*/s, '');
export const commandsOf = ({ state }: SimulatedNode): readonly string[] =>
  diagnoseHost(state).flatMap(({ steps }) => steps.map(({ command }) => command));

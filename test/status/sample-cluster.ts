/** Answers of nodes n1 to n3 about a healthy resource under Pacemaker, for tests to break. */
import { Role } from '../../src/contract/states';
import { backupTimer, NOTIFY_TIMER, scrubTimer } from '../../src/health/systemd-names';
import { sampleSnapshot } from '../contract/sample-snapshot';

export const [NOW, HOUR] = [Date.UTC(2027, 0, 8), 3_600_000];
const NODES = ['n1', 'n2', 'n3'].map((name, nodeId) => ({ name, nodeId }));
const on = () => ({ active: 'active', enabled: 'enabled' });

function sampleNode(name: string, nodeId: number, primary: number) {
  const resource = JSON.parse(JSON.stringify(sampleSnapshot(name)));
  const [peers, isPrimary] = [NODES.filter((node) => node.nodeId !== nodeId), nodeId === primary];
  resource.nodeId = nodeId;
  resource.options.quorum = 'majority';
  resource.info.role = isPrimary ? Role.Primary : Role.Secondary;
  peers.forEach((peer, index) => {
    Object.assign(resource.connections[index], { name: peer.name, peerNodeId: peer.nodeId });
    if (peer.nodeId === primary) resource.connections[index].info.role = Role.Primary;
  });
  const wanted = {
    manager: 'pacemaker',
    mount: '/srv',
    mountOptions: '',
    address: '10.0.0.100',
    services: ['smbd.service'],
    backup: '/nas',
    scrub: true,
    notify: true,
    since: NOW - 100 * HOUR,
  };
  const units = Object.fromEntries(
    ['pacemaker.service', backupTimer(name), scrubTimer(name), NOTIFY_TIMER].map((unit) => [unit, on()]),
  );
  units['smbd.service'] = { active: isPrimary ? 'active' : 'inactive', enabled: 'disabled' };
  const mounts = isPrimary ? [{ point: '/srv', used: 40, free: 60, isReadOnly: false }] : [];
  const volumes = [0, 1].map((volume) => ({ volume, hasDisk: true }));
  return {
    name,
    host: NODES[nodeId]?.name,
    at: NOW,
    events: [],
    resource,
    configured: { nodeId, hosts: NODES, peers, volumes, isOfInit: true },
    duties: { wanted, units, mounts, hasAddress: isPrimary, backupAt: NOW - HOUR, isDrained: false },
  };
}

/** Untyped, so that a test can change any part. */
// oxlint-disable-next-line typescript/no-explicit-any
export type Sample = any;

export const sampleAnswers = (name = 'r0', primary = 0): Sample => ({
  name,
  hosts: NODES.map(({ nodeId }) => sampleNode(name, nodeId, primary)),
  silent: [],
});

export function silence(answers: Sample, host: string): void {
  answers.hosts = answers.hosts.filter((one: Sample) => one.host !== host);
  answers.silent.push({ host, problem: 'No route to host' });
}

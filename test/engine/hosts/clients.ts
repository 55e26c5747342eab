/** Hosts without a disk that use the disks of others, as `up` makes them. */
import { type World } from '../../../src/simulation/world/world';
import { type TestHost } from './two-hosts';

const r0 = { resource: 'r0' };

/** On a host with a disk: `client` never wants a bitmap. */
export function expectClient(server: TestHost, client: TestHost): void {
  const on = { ...r0, peerNodeId: client.nodeId, volume: 0, setDefaults: true };
  server.must({ command: 'peer-device-options', ...on, options: { bitmap: false } });
}
export function upClient(
  client: TestHost,
  servers: readonly TestHost[],
  resource: object,
  net: object = {},
): void {
  client.must({ command: 'new-resource', ...r0, nodeId: client.nodeId, options: resource });
  client.must({ command: 'new-minor', ...r0, minor: 0, volume: 0, options: { diskless: true } });
  for (const server of servers) client.addPeer(server, net);
  for (const server of servers) client.connect(server);
}
/** A cable that works, or lets nothing through in both directions. */
export function setLink(world: World, from: TestHost, to: TestHost, works: boolean): void {
  for (const [one, two] of [
    [from, to],
    [to, from],
  ] as const) {
    if (works) world.network.heal(one.address, two.address);
    else world.network.blackhole(one.address, two.address);
  }
}

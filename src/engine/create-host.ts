/** Puts the parts of an engine together. */
import { EnginePeerActions } from './connection/engine-peer-actions';
import { handlerTable } from './connection/handlers';
import { dataConnectionHandlers, dataVolumeHandlers } from './data/packet-handlers';
import { dataActions } from './data/data-actions';
import { Host, type HostSettings } from './host';
import { type EnginePorts } from './ports';
import { drbd84Actions } from './drbd84/drbd84-actions';
import { handlerTable84 } from './drbd84/handlers';

/** A DRBD host without resources. Requests enter by `handleRequest` (admin/handle-request.ts). */
export function createHost(ports: EnginePorts, settings: HostSettings): Host {
  const peerActions = new EnginePeerActions(drbd84Actions);
  const host = new Host(ports, { onViolation: 'throw', ...settings }, peerActions, dataActions);
  const drbd9 = handlerTable({ connection: dataConnectionHandlers, volume: dataVolumeHandlers });
  peerActions.bind(host, { drbd9, drbd84: handlerTable84(drbd9) });
  return host;
}

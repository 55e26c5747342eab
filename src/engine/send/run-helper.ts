/** Calls of the user-mode helper (engine.md 13.1). */
import { connectionStateName, DiskState } from '../../contract/states';
import { type HelperObject, hex, logLine, partsOf, resourceOf } from '../model/object-log';
import { type Connection, type Device, ownNode, type Resource } from '../model/objects';
import { NO_NODES, type NodeMask, nodesOf } from '../node-mask';

export function runHelper(
  command: string,
  on: HelperObject,
  done: (exitCode: number) => void = () => undefined,
): void {
  const resource = resourceOf(on);
  const { host } = resource;
  const { helpers } = host.ports;
  if (helpers.program === 'disabled') return resource.soon(() => done(0));
  const call = `helper command: ${helpers.program} ${command}`;
  logLine(on, 'info', call);
  host.notices.helper(command, on, 'call', 0);
  helpers.run(command, resource.name, environment(command, on, resource), {
    onHelperDone: (exitCode, rawStatus) => {
      if (exitCode === 0) logLine(on, 'info', `${call} exit code 0`);
      else
        logLine(on, 'warning', `${call} exit code ${exitCode} (0x${rawStatus.toString(16)})`, {
          kind: 'helper-failed',
          helper: command,
          exitCode,
        });
      host.notices.helper(command, on, 'response', rawStatus);
      resource.scheduler.contain(() => done(exitCode));
    },
  });
}

function environment(command: string, on: HelperObject, resource: Resource): Record<string, string> {
  const env: Record<string, string> = { HOME: '/', TERM: 'linux', PATH: '/sbin:/usr/sbin:/bin:/usr/bin' };
  const { connection, device } = partsOf(on);
  if (device !== undefined) {
    env['DRBD_MINOR'] = String(device.minor);
    env['DRBD_VOLUME'] = String(device.vnr);
    if (device.backing) env['DRBD_BACKING_DEV'] = device.backing.dataDisk.path;
  }
  if (connection !== undefined) addConnection(env, connection);
  if (device === undefined) {
    for (const volume of resource.devices) {
      env[`DRBD_MINOR_${volume.vnr}`] = String(volume.minor);
      if (volume.backing) env[`DRBD_BACKING_DEV_${volume.vnr}`] = volume.backing.dataDisk.path;
    }
  }
  if (command.includes('fence')) env['UP_TO_DATE_NODES'] = upToDateNodes(resource);
  return env;
}

function addConnection(env: Record<string, string>, connection: Connection): void {
  const path = connection.paths[0];
  if (path !== undefined) {
    env['DRBD_MY_ADDRESS'] = path.local.host;
    env['DRBD_MY_AF'] = path.local.family;
    env['DRBD_PEER_ADDRESS'] = path.remote.host;
    env['DRBD_PEER_AF'] = path.remote.family;
  }
  env['DRBD_PEER_NODE_ID'] = String(connection.peerNodeId);
  env['DRBD_CSTATE'] = connectionStateName(connection.now.cstate);
}

/** The nodes that are UpToDate in every volume that has a disk here and is UpToDate anywhere. Only a Primary names its peers. */
function upToDateNodes(resource: Resource): string {
  const upToDateIn = ({ now, peerDevices }: Device): NodeMask =>
    (now.disk === DiskState.UpToDate ? ownNode(resource) : NO_NODES) |
    nodesOf(peerDevices.filter((peer) => resource.isPrimary && peer.now.pdsk === DiskState.UpToDate));
  const masks = resource.devices.filter(({ backing }) => backing !== undefined).map(upToDateIn);
  const common = masks.filter((mask) => mask !== NO_NODES).reduce((all, mask) => all & mask, 0xffff_ffffn);
  return `0x${hex(common).padStart(8, '0')}`;
}

/** A shell with drbdadm on a simulated host: each command becomes the requests that the tool sends. It throws for one that it does not know. */
import { ErrorCode } from '../../src/control/contract/codes';
import { type ControlRequest } from '../../src/control/contract/requests';
import { ConnectionState, MetaIndex } from '../../src/control/contract/states';
import { applyActivityLog, createMetadata } from '../../src/simulation/metadata-tool';
import { addressOf, diskPath, NAMES, RESOURCE as resource, type SimulatedNode } from './simulated-node';

/** 0 for success. */
type Call = () => number;

function run(calls: readonly Call[]): number {
  for (const call of calls) {
    const code = call();
    if (code !== 0) return code;
  }
  return 0;
}

function attach(node: SimulatedNode, volume: number): number {
  if (node.snapshot?.devices[volume]?.disk !== undefined) return ErrorCode.DiskConfigured;
  if (typeof node.stored(volume) === 'string' || 'defect' in applyActivityLog(node.disk(volume)))
    return ErrorCode.MetaInvalid;
  const path = diskPath(volume);
  return node.ask({
    command: 'attach',
    minor: volume,
    backingDevice: path,
    metaDevice: path,
    metaIndex: MetaIndex.FlexInternal,
    options: node.layout.disk ?? {},
  });
}

function createMetaData(node: SimulatedNode, volume: number): number {
  if (node.snapshot?.devices[volume]?.disk !== undefined) return ErrorCode.DiskConfigured;
  createMetadata(node.disk(volume), node.layout.hosts - 1);
  return 0;
}

const socket = (nodeId: number) => ({ family: 'ipv4', host: addressOf(nodeId), port: 7788 }) as const;

function peerRequests(node: SimulatedNode, peerNodeId: number): readonly ControlRequest[] {
  const { layout } = node;
  const peer = { resource, peerNodeId };
  if (node.snapshot?.connections.some((one) => one.peerNodeId === peerNodeId))
    return node.snapshot.connections.some(
      (one) => one.peerNodeId === peerNodeId && one.options.protocol === 'A',
    )
      ? [{ command: 'net-options', ...peer, options: { protocol: 'C' }, setDefaults: false }]
      : [];
  const options = peerNodeId < layout.disks ? {} : { bitmap: false };
  return [
    { command: 'new-peer', ...peer, options: { ...layout.net, _name: NAMES[peerNodeId] ?? '' } },
    { command: 'new-path', ...peer, local: socket(node.nodeId), remote: socket(peerNodeId) },
    ...layout.volumes.map(
      (volume) => ({ command: 'peer-device-options', ...peer, volume, options, setDefaults: false }) as const,
    ),
  ];
}

/** `up` is the same where nothing runs. */
function adjust(node: SimulatedNode): number {
  const { layout, snapshot, nodeId, peerIds } = node;
  const requests: readonly ControlRequest[] = [
    ...(snapshot === undefined
      ? [{ command: 'new-resource', resource, nodeId, options: layout.resource } as const]
      : []),
    ...layout.volumes
      .filter((volume) => snapshot?.devices[volume] === undefined)
      .map(
        (volume) =>
          ({
            command: 'new-minor',
            resource,
            minor: volume,
            volume,
            options: node.hasDisk ? {} : { diskless: true },
          }) as const,
      ),
    ...peerIds.flatMap((peer) => peerRequests(node, peer)),
  ];
  const isAlone = (peer: number): boolean =>
    node.snapshot?.connections.find((one) => one.peerNodeId === peer)?.info.connection ===
    ConnectionState.StandAlone;
  return run([
    ...requests.map((request) => () => node.ask(request)),
    ...node.diskVolumes.map(
      (volume) => () => (node.snapshot?.devices[volume]?.disk ? 0 : attach(node, volume)),
    ),
    ...peerIds.map(
      (peerNodeId) => () =>
        isAlone(peerNodeId)
          ? node.ask({ command: 'connect', resource, peerNodeId, tentative: false, discardMyData: false })
          : 0,
    ),
  ]);
}

function drbdadm(node: SimulatedNode, [command = '', ...rest]: readonly string[]): number {
  const [, peer, volume] = /^r0(?::(\w+))?(?:\/(\d))?$/.exec(rest.at(-1) ?? '') ?? fail(rest.join(' '));
  const peers = peer === undefined ? node.peerIds : [NAMES.findIndex((name) => name === peer)];
  const volumes = volume === undefined ? node.layout.volumes : [Number(volume)];
  const force = rest.includes('--force');
  const ask = (requests: readonly ControlRequest[]): number =>
    run(requests.map((request) => () => node.ask(request)));
  switch (command) {
    case 'why':
    case 'status':
      return 0;
    case 'up':
    case 'adjust':
      return adjust(node);
    case 'down':
      return node.snapshot === undefined ? 0 : ask([{ command, resource }]);
    case 'primary':
    case 'secondary':
      return ask([{ command, resource, force }]);
    case 'attach':
    case 'create-md':
      return node.hasDisk
        ? run(volumes.map((one) => () => (command === 'attach' ? attach : createMetaData)(node, one)))
        : 0;
    case 'detach':
      return ask(volumes.map((minor) => ({ command, minor, force, diskless: false })));
    case 'invalidate':
    case 'outdate':
    case 'suspend-io':
    case 'resume-io':
      return ask(volumes.map((minor) => ({ command, minor })));
    case 'new-current-uuid':
      return ask(volumes.map((minor) => ({ command, minor, clearBitmap: true, forceResync: false })));
    case 'net-options':
      return ask(peers.flatMap((one) => peerRequests(node, one)));
    case 'connect':
      return ask(
        peers.map((peerNodeId) => ({
          command,
          resource,
          peerNodeId,
          tentative: rest.includes('--tentative'),
          discardMyData: rest.includes('--discard-my-data'),
        })),
      );
    case 'disconnect':
    case 'del-peer':
      return ask(peers.map((peerNodeId) => ({ command, resource, peerNodeId, force })));
    case 'pause-sync':
    case 'resume-sync':
      return ask(
        peers.flatMap((peerNodeId) => volumes.map((one) => ({ command, resource, peerNodeId, volume: one }))),
      );
    default:
      return fail(command);
  }
}

function fail(what: string): never {
  throw new Error(`the simulated shell does not know '${what}'`);
}

function program(node: SimulatedNode, line: string): number {
  const [tool, ...words] = line.split(' ');
  if (tool === 'drbdadm') return drbdadm(node, words);
  if (line !== 'drbdsetup resource-options r0 --quorum=off') fail(line);
  return node.ask({ command: 'resource-options', resource, options: { quorum: 'off' }, setDefaults: false });
}

/** 0, or the code of the refusal that ended it; NaN without an answer. */
export const type = (node: SimulatedNode, line: string): number =>
  run(line.split(' && ').map((part) => () => program(node, part)));

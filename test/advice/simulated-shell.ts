/** A shell with drbdadm on a simulated host: each command becomes the requests that the tool sends. It throws for one that it does not know. */
import { ErrorCode } from '../../src/contract/codes';
import { type ControlRequest } from '../../src/contract/requests';
import { attachRequest, connectRequest, forVolume, toPeer } from '../../src/simulation/cluster/requests';
import { applyActivityLog, createMetadata } from '../../src/simulation/metadata-tool';
import { RESOURCE as resource, type SimulatedNode } from './simulated-node';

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
  if (typeof node.stored(volume) === 'string' || 'defect' in applyActivityLog(node.diskOf(volume)))
    return ErrorCode.MetaInvalid;
  return node.request(forVolume(attachRequest(node.layout.disk), volume));
}

function createMetaData(node: SimulatedNode, volume: number): number {
  if (node.snapshot?.devices[volume]?.disk !== undefined) return ErrorCode.DiskConfigured;
  createMetadata(node.diskOf(volume), node.shape.hosts - 1);
  return 0;
}

function peerRequests(node: SimulatedNode, peer: SimulatedNode): readonly ControlRequest[] {
  const connection = node.snapshot?.connections.find((one) => one.peerNodeId === peer.nodeId);
  if (connection === undefined) return node.forAllVolumes(node.newPeer(peer));
  return connection.options.protocol === 'A'
    ? [{ command: 'net-options', ...toPeer(peer), options: { protocol: 'C' }, setDefaults: false }]
    : [];
}

/** `up` is the same where nothing runs. */
function adjust(node: SimulatedNode): number {
  const { snapshot, peers } = node;
  const isMissing = (request: ControlRequest): boolean =>
    request.command === 'new-minor'
      ? snapshot?.devices[request.volume] === undefined
      : request.command === 'new-resource' && snapshot === undefined;
  const requests = [
    ...node.forAllVolumes(node.configuration()).filter(isMissing),
    ...peers.flatMap((peer) => peerRequests(node, peer)),
  ];
  return run([
    ...requests.map((request) => () => node.request(request)),
    ...node.diskVolumes.map(
      (volume) => () => (node.snapshot?.devices[volume]?.disk ? 0 : attach(node, volume)),
    ),
    ...peers.map((peer) => () => (node.standsAlone(peer) ? node.request(connectRequest(peer)) : 0)),
  ]);
}

function drbdadm(node: SimulatedNode, [command = '', ...rest]: readonly string[]): number {
  const [, peer, volume] = /^r0(?::(\w+))?(?:\/(\d))?$/.exec(rest.at(-1) ?? '') ?? fail(rest.join(' '));
  const chosen = node.peers.filter(({ name }) => name === (peer ?? name));
  const peers = chosen.map(({ nodeId }) => nodeId);
  const volumes = volume === undefined ? node.shape.volumes : [Number(volume)];
  const force = rest.includes('--force');
  const ask = (requests: readonly ControlRequest[]): number =>
    run(requests.map((request) => () => node.request(request)));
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
      return ask(chosen.flatMap((one) => peerRequests(node, one)));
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
  return node.request({
    command: 'resource-options',
    resource,
    options: { quorum: 'off' },
    setDefaults: false,
  });
}

/** 0, or the code of the refusal that ended it; NaN without an answer. */
export const type = (node: SimulatedNode, line: string): number =>
  run(line.split(' && ').map((part) => () => program(node, part)));

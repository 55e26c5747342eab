/** The cluster that the arguments of `init` describe: a new one, or a change to a former one. */
import { randomBytes } from 'node:crypto';
import net from 'node:net';
import path from 'node:path';
import { sameHost } from '../../config/host-names';
import { type Cluster, type ClusterNode, diskfulNodes, listed, MAX_PEERS, type TlsFiles } from '../cluster';
import { deviceStamp } from '../join/stamps';
import { setUpAnew } from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import {
  backupPlace,
  diskSize,
  floatingAddress,
  hostAndAddress,
  hostAndDisk,
  type InitArguments,
  mountPoint,
  notifyTarget,
  resourceName,
  serviceUnit,
} from './arguments';
import { wholeNumber } from '../../command/whole-number';
import { repositoryIn } from '../../command/restic';

const MAX_NODE_ID = 31;

function refuse(message: string): never {
  throw new SetupError(message);
}

/** `former`: the nodes of the file that is changed. */
function diskOf(name: string, given: InitArguments, former: readonly ClusterNode[]): string {
  const disks = given.disk.map(hostAndDisk);
  const usual = new Set(former.flatMap(({ disk }) => disk ?? []));
  return (
    disks.find(({ host }) => host === name)?.disk ??
    disks.find(({ host }) => host === undefined)?.disk ??
    (usual.size === 1 ? [...usual][0] : undefined) ??
    refuse(`${name} has no disk: add --disk PATH, a block device or a file`)
  );
}

function addedNodes(
  given: InitArguments,
  before: Cluster,
  numbers: Pick<ClusterNode, 'minor' | 'port'>,
): ClusterNode[] {
  const isNew = ({ name }: Pick<ClusterNode, 'name'>): boolean =>
    !before.nodes.some((node) => sameHost(node.name, name));
  const withDisks = given.node.map(hostAndAddress).filter(isNew);
  const hosts = given.disk.map((text) => hostAndDisk(text).host);
  if (new Set(hosts).size < hosts.length)
    refuse('each node has one disk: give --disk PATH once, or --disk HOST=PATH for each');
  for (const host of hosts)
    if (host !== undefined && ![...withDisks, ...diskfulNodes(before)].some(({ name }) => name === host))
      refuse(
        before.nodes.length === 0
          ? `--disk names ${host}, which is not given with --node`
          : `--disk: ${before.name} has no node ${host} with a disk, only ${listed(diskfulNodes(before).map(({ name }) => name))}`,
      );
  if (hosts.includes(undefined) && withDisks.length === 0)
    refuse('--disk PATH is for new nodes; to replace a disk, give --disk HOST=PATH');
  // The meta-data of a node that missed a removal would take a new node with that id for the old one.
  const firstId = Math.max(-1, ...[...before.nodes, ...before.removed].map(({ id }) => id)) + 1;
  return [
    ...withDisks.map((node) => ({ ...node, disk: diskOf(node.name, given, before.nodes) })),
    ...given.tiebreaker.map((text) => ({ ...hostAndAddress(text), disk: undefined })).filter(isNew),
  ].map((node, index) => ({ ...node, id: firstId + index, minor: numbers.minor, port: numbers.port }));
}

/** A node of the former file, with the address and the disk that the arguments give it. */
function corrected(node: ClusterNode, given: InitArguments): ClusterNode {
  const named = (texts: readonly string[]): string | undefined =>
    texts.map(hostAndAddress).find(({ name }) => sameHost(name, node.name))?.address;
  const [same, other] =
    node.disk === undefined ? [given.tiebreaker, given.node] : [given.node, given.tiebreaker];
  if (named(other) !== undefined)
    refuse(`${node.name} cannot gain or lose its disk: remove the node, and add it again in a second step`);
  const disk = given.disk.map(hostAndDisk).find(({ host }) => host === node.name)?.disk;
  return { ...node, address: named(same) ?? node.address, disk: disk ?? node.disk };
}

function checkNodes({ nodes }: Cluster): void {
  nodes.forEach((node, index) => {
    if (node.id > MAX_NODE_ID) refuse(`no node-id is left for ${node.name}: DRBD has 0 to ${MAX_NODE_ID}`);
    for (const other of nodes.slice(0, index)) {
      if (sameHost(node.name, other.name)) refuse(`${node.name} is named twice`);
      if (node.address === other.address) refuse(`${other.name} and ${node.name} both have ${node.address}`);
      if (net.isIP(node.address) !== net.isIP(other.address))
        refuse(`${other.name} and ${node.name} must both have IPv4 addresses, or both IPv6`);
      if (node.address.startsWith('127.') !== other.address.startsWith('127.'))
        refuse(`${other.name} and ${node.name} cannot reach each other: only one has a loopback address`);
    }
  });
}

/** Below these sizes mkfs refuses, once the meta-data are taken off. */
const LEAST_MIB = { ext4: 0, xfs: 304, btrfs: 112 };

function checkUse({ nodes, manager, mount, filesystem = 'ext4', address, size = Infinity }: Cluster): void {
  if (size < LEAST_MIB[filesystem] * 1024 ** 2)
    refuse(`${filesystem} needs a --size of ${LEAST_MIB[filesystem]}M or more`);
  if (filesystem !== 'ext4' && mount === undefined) refuse('--filesystem needs --mount FOLDER');
  if (address !== undefined && manager === undefined)
    refuse('--address needs --manager pacemaker or --manager reactor');
  const owner = nodes.find((node) => node.address === address?.split('/')[0]);
  if (owner !== undefined)
    refuse(`--address: ${owner.address} belongs to ${owner.name}. Give one that no machine has`);
}

function checkLayout(cluster: Cluster): void {
  const { nodes, manager, mount, services, size } = cluster;
  const diskful = diskfulNodes(cluster);
  // What is left of a cluster may be a single disk.
  if (diskful.length < (cluster.removed.length > 0 ? 1 : 2))
    refuse('replication takes at least two nodes with a disk: --node HOST=ADDRESS for each');
  if (diskful.length > MAX_PEERS + 1) refuse(`at most ${MAX_PEERS + 1} nodes can have a disk`);
  if (size !== undefined && diskful.every(({ disk = '' }) => disk.startsWith('/dev/')))
    refuse('--size is for disks that are files; the size of a block device is detected');
  if (cluster.thin === true && size === undefined)
    refuse('--thin needs --size: it is for the files that apply makes');
  if (services.length > 0 && manager === undefined)
    refuse('--service needs --manager pacemaker or --manager reactor');
  checkUse(cluster);
  if (manager !== undefined && nodes.length < 3)
    refuse(
      'automatic fail-over needs a third node: two cannot tell a dead peer from a cut link, and both would write. ' +
        'Add --tiebreaker HOST=ADDRESS; that machine needs no disk.',
    );
  const inside = diskful.find(({ disk = '' }) => mount !== undefined && `${disk}/`.startsWith(`${mount}/`));
  if (inside !== undefined) refuse(`the disk ${inside.disk} would be hidden by the mount on ${mount}`);
  if (
    mount !== undefined &&
    `${repositoryIn(cluster.backup || '') ?? cluster.backup}/`.startsWith(`${mount}/`)
  )
    refuse(
      `the backups in ${cluster.backup} would be on the resource itself: give --backup a folder outside ${mount}`,
    );
}

/** 60 characters; DRBD takes 63. */
export const newSecret = (): string => randomBytes(30).toString('hex');

const tlsFiles = (folder: string, name: string): TlsFiles => ({
  authority: path.join(folder, `${name}.ca.pem`),
  certificate: path.join(folder, `${name}.node.pem`),
  key: path.join(folder, `${name}.node.key`),
});

/** `before` with the nodes and notes that the arguments change. */
function changed(
  given: InitArguments,
  before: Cluster,
  numbers: Pick<ClusterNode, 'minor' | 'port'>,
): Cluster {
  const gone = given.remove.map(
    (host) =>
      before.nodes.find(({ name }) => sameHost(name, host)) ?? refuse(`${before.name} has no node ${host}`),
  );
  const staying = before.nodes.filter((node) => !gone.includes(node));
  const cluster = {
    ...before,
    revision: before.revision + 1,
    nodes: [
      ...staying.map((node) => corrected(node, given)),
      ...addedNodes(given, { ...before, nodes: staying, removed: [...before.removed, ...gone] }, numbers),
    ],
    removed: [...before.removed, ...[...new Set(gone)].map(({ id, name }) => ({ id, name }))],
    size: given.size === undefined ? before.size : diskSize(given.size),
    thin: given.thin ?? before.thin,
    mount: given.mount === undefined ? before.mount : mountPoint(given.mount),
    filesystem: given.filesystem ?? before.filesystem,
    address: given.address === undefined ? before.address : floatingAddress(given.address),
    notify:
      given.notify === undefined
        ? before.notify
        : given.notify === false
          ? undefined
          : notifyTarget(given.notify),
    services: [...new Set([...before.services, ...given.service.map(serviceUnit)])],
    manager: given.manager ?? before.manager,
    timeouts: given.timeouts ?? before.timeouts,
    scrub: given.scrub ?? before.scrub ?? true,
    backup: typeof given.backup === 'string' ? backupPlace(given.backup) : (given.backup ?? before.backup),
  };
  checkNodes(cluster);
  checkLayout(cluster);
  return cluster;
}

/** `folder`: where the nodes keep resource files. */
export function newCluster(
  given: InitArguments,
  free: Pick<ClusterNode, 'minor' | 'port'>,
  folder: string,
): Cluster {
  if (given.remove.length > 0) refuse('--remove needs --from FILE');
  const name = resourceName(given.name ?? refuse('the resource needs a name: udrbd init r0 --node ...'));
  const empty: Cluster = {
    name,
    secret: newSecret(),
    tls: given.tls === true ? tlsFiles(folder, name) : undefined,
    timeouts: given.manager === undefined ? undefined : 'short',
    ...{
      nodes: [],
      revision: 0,
      size: undefined,
      mount: undefined,
      services: [],
      manager: undefined,
      removed: [],
    },
  };
  return changed(given, empty, {
    minor: given.minor === undefined ? free.minor : wholeNumber('--minor', given.minor, 0, 1048575),
    port: given.port === undefined ? free.port : wholeNumber('--port', given.port, 1, 65535),
  });
}

/** The arguments for another resource on the nodes of `model`. */
export function onSameNodes(given: InitArguments, model: Cluster): InitArguments {
  const texts = (hasDisk: boolean): string[] =>
    model.nodes
      .filter(({ disk }) => (disk !== undefined) === hasDisk)
      .map(({ name, address }) => `${name}=${address}`);
  const isServed = given.mount !== undefined || given.address !== undefined || given.service.length > 0;
  const manager = given.manager ?? (isServed ? model.manager : undefined);
  if (given.remove.length > 0) refuse(`--remove changes ${model.name}: leave out the name ${given.name}`);
  return {
    ...given,
    ...(manager !== undefined && { manager }),
    ...(given.scrub === undefined && model.scrub === false && { scrub: false }),
    ...(given.backup === undefined && typeof model.backup === 'string' && { backup: model.backup }),
    ...(given.notify === undefined && model.notify !== undefined && { notify: model.notify }),
    timeouts: given.timeouts ?? model.timeouts,
    node: [...texts(true), ...given.node],
    tiebreaker: [...texts(false), ...given.tiebreaker],
    tls: given.tls === true || model.tls !== undefined,
  };
}

export function changedCluster(given: InitArguments, before: Cluster, folder = '/etc/drbd.d'): Cluster {
  if (given.newCertificates === true && before.tls === undefined)
    refuse(`${before.name} has no certificates; --tls makes them`);
  for (const option of ['minor', 'port', 'mount', 'manager', 'filesystem'] as const)
    if (String(given[option] ?? '') !== '')
      refuse(`--${option} cannot be changed while ${before.name} runs. ${setUpAnew(before)}`);
  const tls = before.tls ?? (given.tls === true ? tlsFiles(folder, before.name) : undefined);
  const renewed = given.newSecret === true && {
    secret: newSecret(),
    identity: deviceStamp(before).toString(16).padStart(16, '0'),
  };
  const cluster = changed(
    given,
    { ...before, tls, ...renewed },
    before.nodes[0] ?? refuse(`${given.from} has no nodes`),
  );
  if ((cluster.size ?? 0) < (before.size ?? 0)) refuse('--size cannot make the disks smaller');
  const [had, kept] = [
    diskfulNodes(before),
    diskfulNodes(before).filter((node) => cluster.nodes.some(({ id }) => id === node.id)),
  ];
  if (kept.length < had.length && diskfulNodes(cluster).length > kept.length)
    refuse('add the new node first, and remove the old one in a second step when the new disk is UpToDate');
  return cluster;
}

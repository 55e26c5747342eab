/** What a hand edit can say, and `apply` cannot do to a resource that is set up. `init --from` writes none of it. */
import net from 'node:net';
import { type PathEnd } from '../../config/model';
import { reviewRefusals } from '../../drbdadm/check/review-options';
import { fromBytes } from '../../language/characters';
import { shownText } from '../../language/diagnostic';
import { besides, type Cluster, type ClusterNode, endpoint, listed } from '../cluster';
import { contentsOf } from '../join/disk-contents';
import { companion } from '../join/install-resource';
import { type Joining } from '../join/joining';
import { type ResourceState } from '../join/resource-state';
import { sizeText } from '../join-notes';
import { clusterOfText, installedFile, type ParsedFile, setUpAnew } from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import { fileBytes } from '../log-size';
import { refuseSizeOption } from '../harmful-options';

function refuse(why: string): never {
  throw new SetupError(why);
}

/** Two nodes without a disk have nothing to exchange. */
function unconnected({ cluster: { nodes }, resource }: ParsedFile): string[] {
  const paths = resource.connections.flatMap((connection) => connection.paths);
  const isAt = ({ host, address }: PathEnd, node: ClusterNode): boolean =>
    host === undefined
      ? address?.address.replace(/[[\]]/g, '') === node.address
      : host.names[0] === node.name;
  return nodes
    .flatMap((node, index) => nodes.slice(index + 1).map((peer) => [node, peer]))
    .filter((pair) => pair.some(({ disk }) => disk !== undefined))
    .filter((pair) => !paths.some(({ ends }) => pair.every((node) => ends.some((end) => isAt(end, node)))))
    .map((pair) => pair.map(({ name }) => name).join(' with '));
}

/** Behind proxies, all nodes may have one loopback address. */
function sameEndpoint({ cluster, resource }: ParsedFile): ClusterNode[] {
  const ends = resource.connections.flatMap(({ paths }) => paths.flatMap((path) => path.ends));
  if ([...resource.hosts, ...ends].some(({ proxy }) => proxy !== undefined)) return [];
  const key = ({ address, port }: ClusterNode): string => `${plainAddress(address)} ${port}`;
  const alike = cluster.nodes.map((node) => cluster.nodes.filter((one) => key(one) === key(node)));
  return alike.find(({ length }) => length > 1) ?? [];
}

/** What is wrong whatever the nodes have. */
export function checkFile(file: ParsedFile, shown: string): void {
  const [pairs, hosts] = [unconnected(file), file.cluster.nodes.map(({ name }) => name)];
  // `init --remove` may have left only one.
  if (hosts.length < 2 && file.cluster.removed.length === 0)
    refuse(
      `${shown} has only one node, and nothing was changed. Undo the edit; to give up replication, run: udrbd remove ${file.cluster.name}`,
    );
  if (pairs.length > 0)
    refuse(
      `${shown} does not connect ${listed(pairs)}, and nothing was changed. It needs: connection-mesh { hosts ${hosts.join(' ')}; }`,
    );
  const [twin, other] = sameEndpoint(file);
  if (twin !== undefined)
    refuse(
      `${shown} gives ${twin.name} and ${other?.name} the same address, ${endpoint(twin)}. Nothing was changed. Correct one of them there, and repeat this command.`,
    );
  refuseSizeOption(file);
  const refusals = new Set(reviewRefusals(file.resource).map((one) => fromBytes(shownText(one))));
  if (refusals.size > 0)
    refuse(`${shown} cannot be used, and nothing was changed:\n${[...refusals].join('\n')}`);
}

/** What runs counts, so that an edit which was installed, and has never had an effect, can be undone. */
function checkNumbers({ cluster, me }: Joining, was?: ClusterNode, state?: ResourceState): void {
  const id = state?.nodeId ?? was?.id ?? me.id;
  if (id !== me.id && cluster.removed.some((node) => node.id === id)) {
    if (state === undefined) return;
    refuse(
      `${me.name} was removed and added again, and still runs as node-id ${id}. First run there: udrbd remove --here ${cluster.name}`,
    );
  }
  if (id !== me.id)
    refuse(
      `${me.name} has node-id ${id}, which cannot become ${me.id}: the meta-data of all disks have it. Undo the edit.`,
    );
  const { volume = 0 } = me;
  // A manager's files name the device, too.
  const minor = state?.minor ?? (cluster.manager === undefined ? undefined : was?.minor) ?? me.minor;
  if (minor !== me.minor || (state?.volume ?? volume) !== volume)
    refuse(`the device or volume number cannot be changed while ${cluster.name} runs. ${setUpAnew(cluster)}`);
}

export const cutOff = ({ name }: Cluster, node: string): string =>
  `this file would cut ${node} off, and leave it running. To retire that node, undo the edit and run: udrbd init --from ${name} --remove ${node}`;

function plainAddress(written: string): string {
  const address = written.replace(/[[\]]|%.*/g, '');
  return net.isIPv6(address) ? new net.SocketAddress({ address, family: 'ipv6' }).address : address;
}

/** An edit in the installed file itself is no difference from that file: only what runs shows it. */
function checkRunning({ cluster, me, text }: Joining, before: Cluster, state: ResourceState): void {
  const knows = ({ nodes, removed }: Cluster, id: number): boolean =>
    [...nodes, ...removed].some((node) => node.id === id);
  const dropped = state.peers.find(({ id }) => !knows(cluster, id) && !knows(before, id));
  if (dropped !== undefined) refuse(cutOff(cluster, dropped.name));
  const [running] = state.addresses;
  if (running === undefined || before.nodes.find(({ id }) => id === me.id)?.address !== me.address) return;
  const written = clusterOfText(text, cluster.name)
    .resource.connections.flatMap(({ paths }) => paths.flatMap(({ ends }) => ends))
    .flatMap(({ address }) => address?.address ?? []);
  const known = [me.address, ...written].map(plainAddress);
  if (!state.addresses.some((address) => known.includes(plainAddress(address))))
    refuse(
      `${cluster.name} runs at ${running} here, and the installed file says ${me.address}. To move this node, undo that edit and run: udrbd init --from ${cluster.name} --node ${me.name}=${me.address}`,
    );
}

function checkNodes(cluster: Cluster, before: Cluster): void {
  const { name, nodes, removed } = cluster;
  for (const was of before.nodes) {
    const now = nodes.find((node) => node.name === was.name);
    const isRenamed = nodes.some(({ id, address }) => id === was.id && address === was.address);
    if (now === undefined && !isRenamed && !removed.some(({ id }) => id === was.id))
      refuse(cutOff(cluster, was.name));
    if (now?.id === was.id && (now.disk === undefined) !== (was.disk === undefined))
      refuse(
        `${was.name} cannot gain or lose its disk. Undo the edit, run 'udrbd init --from ${name} --remove ${was.name}', and add the node again in a second step.`,
      );
  }
}

function checkSize({ cluster, me }: Joining, { size: was = 0 }: Cluster): void {
  const { size } = cluster;
  if (size === undefined || size >= was || me.disk === undefined) return;
  const contents = contentsOf(me.disk);
  if (contents?.isFile === true && contents.bytes > fileBytes(cluster))
    refuse(
      `'# udrbd: size ${sizeText(size)}' cannot make the disks smaller. Put ${sizeText(was)} back, or more.`,
    );
}

function checkLogSize(cluster: Cluster, before: Cluster): void {
  if (cluster.logBytes !== before.logBytes)
    refuse(`'# udrbd: activity-log' cannot be changed while ${cluster.name} exists. Undo the edit.`);
}

/** A manager mounts and starts what its own files say. */
function checkManager(joining: Joining, before: Cluster): void {
  const { cluster } = joining;
  const { name, manager, mount, services } = cluster;
  if (manager !== before.manager)
    refuse(`the manager cannot be changed while ${name} runs. ${setUpAnew(cluster)}`);
  const isMoved = manager !== undefined && mount !== before.mount;
  const changed = [...services, ...before.services].filter(
    (unit) => services.includes(unit) !== before.services.includes(unit),
  );
  const isReaddressed = cluster.address !== before.address;
  if (!isMoved && !isReaddressed && changed.length === 0) return;
  if (manager === undefined) refuse(`services and an address need a manager. ${setUpAnew(cluster)}`);
  if (manager === 'reactor' && isMoved)
    refuse(`the mount cannot be changed while ${name} runs. ${setUpAnew(cluster)}`);
  // A tiebreaker keeps no files of drbd-reactor.
  if (manager === 'reactor' && joining.me.disk === undefined) return;
  const [program, suffix] = manager === 'pacemaker' ? ['Pacemaker', '.crm'] : ['drbd-reactor', '.toml'];
  const text = companion(joining, suffix, besides(installedFile(name), suffix)).toString();
  const words = manager === 'pacemaker' ? text.replaceAll('"', '').split(/\s+/) : text.split(/[\s'"]+/);
  const starts = (unit: string): boolean =>
    words.includes(unit) ||
    [unit, unit.replace(/\.service$/, '')].some((one) => words.includes(`systemd:${one}`));
  const hasAddress = ({ address }: Cluster): boolean => words.includes(`ip=${address?.split('/')[0]}`);
  const unmet = [
    ...(isMoved && !words.includes(`directory=${mount}`) ? ['mount'] : []),
    ...(isReaddressed && (cluster.address === undefined ? hasAddress(before) : !hasAddress(cluster))
      ? ['address']
      : []),
    ...changed.filter((unit) => starts(unit) !== services.includes(unit)).map((unit) => `service ${unit}`),
  ];
  if (unmet.length > 0)
    refuse(
      `${program} goes by ${name}${suffix}, not by the comment '# udrbd: ${unmet[0]}'. Make the same change in the ${name}${suffix} next to this file.`,
    );
}

/** `before`: of the installed file. A mount without a manager is judged with the Primary in view (plan-apply.ts). */
export function checkEdits(
  joining: Joining,
  before: Cluster | undefined,
  state: ResourceState | undefined,
): void {
  checkNumbers(
    joining,
    before?.nodes.find(({ name }) => name === joining.me.name),
    state,
  );
  if (before === undefined) return;
  checkNodes(joining.cluster, before);
  if (state !== undefined) checkRunning(joining, before, state);
  checkSize(joining, before);
  checkLogSize(joining.cluster, before);
  checkManager(joining, before);
}

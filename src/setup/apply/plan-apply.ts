/** From the surveys of all nodes: whether the change is safe, and the order of steps that keeps the service up. */
import { whyFilesDoNotFit } from '../join/files-to-copy';
import { surelyKeepsQuorum } from '../../contract/quorum';
import { type Cluster, diskfulNodes, listed } from '../cluster';
import { SetupError } from '../../command/setup-error';
import { roughSize } from '../../diagnosis/quantities';
import { type PlanLines, planText } from '../../command/confirm-plan';
import { cutOff } from './check-edits';
import { type NodeStep, type Survey } from './node-messages';
import { type Change } from '../../command/confirm-plan';

export interface PlannedStep {
  readonly node: string;
  readonly step: NodeStep;
  readonly peers?: readonly string[];
  readonly bytes?: number;
  readonly mayDestroy?: boolean;
}

export interface ApplyPlan {
  readonly leader: string;
  readonly lines: PlanLines;
  /** A node has the data, so a new disk gets a full sync. */
  readonly hasSource?: boolean;
  readonly warnings: readonly string[];
  /** Until all nodes are connected and UpToDate; and what follows. */
  readonly setUp: readonly PlannedStep[];
  readonly finish: readonly PlannedStep[];
  /** The lines that must be gone when the steps are done. */
  readonly unmet: PlanLines;
}

interface Node extends Survey {
  readonly name: string;
  readonly hasDisk: boolean;
}

interface Situation {
  readonly cluster: Cluster;
  /** The nodes of the file that take part. */
  readonly members: readonly Node[];
  /** Removed from the file, and still set up. */
  readonly leavers: readonly Node[];
  readonly primary: Node | undefined;
}

/** A file system may leave so much of its device unused. */
const SLACK = 32 * 1024 ** 2;

function refuse(why: string): never {
  throw new SetupError(`${why}\nNothing was changed.`);
}
const names = (nodes: readonly Node[]): string[] => nodes.map(({ name }) => name);
const each = (nodes: readonly Node[], step: NodeStep): PlannedStep[] =>
  nodes.map(({ name, changes }) => ({
    node: name,
    step,
    ...(changes.some(({ destroysData }) => destroysData) && { mayDestroy: true }),
  }));
const waiting = (node: Node, peers: readonly Node[]): PlannedStep => ({
  node: node.name,
  step: 'await-peers',
  peers: names(peers),
});
const switchesTls = ({ otherTls = [] }: Node): boolean => otherTls.length > 0;
const staysUp = ({ isUp, isMoved }: Node): boolean => isUp && isMoved !== true;

function checkData({ cluster, members, leavers }: Situation): void {
  const source = members.find(({ becomesSource }) => becomesSource);
  const holders = members.filter(({ hasData }) => hasData);
  if (source !== undefined && holders.length > 0)
    refuse(
      `--data-on ${source.name}: ${cluster.name} has its data already, on ${listed(names(holders))}. Name one of these.`,
    );
  const behind = members.find(({ isToKeep, isUpToDate }) => isToKeep === true && isUpToDate !== true);
  const ahead = members.filter(({ isUpToDate }) => isUpToDate);
  if (behind !== undefined && ahead.length > 0)
    refuse(
      `--data-on ${behind.name}: its disk would be synced from ${listed(names(ahead))}, where ${cluster.name} is UpToDate. If that is right, leave --data-on out. To go back to the data of ${behind.name}, first run: udrbd remove ${cluster.name}`,
    );
  const last = leavers.filter(({ isUpToDate }) => isUpToDate);
  if (last.length > 0 && !members.some(({ isUpToDate }) => isUpToDate))
    refuse(
      `only ${listed(names(last))} can be seen to have UpToDate data. Wait until a node that stays has them.`,
    );
  const needed = Math.max(source?.room?.now ?? 0, ...members.map(({ deviceBytes = 0 }) => deviceBytes));
  for (const { name, room } of members)
    if (room !== undefined && room.now < needed)
      refuse(
        `the disk of ${name} is too small: it has room for ${room.now / 1024} KiB, and ${cluster.name} has ${needed / 1024} KiB. Enlarge it; for a file, give 'udrbd init --from' a larger --size.`,
      );
}

function checkLostDisks(situation: Situation): void {
  const { cluster, members } = situation;
  const lost = members.filter(({ hasLostDisk }) => hasLostDisk);
  if (lost.length === 0 || !isNewResource(situation)) return;
  const disks = cluster.nodes.flatMap(({ name, disk }) =>
    names(lost).includes(name) ? `${disk} on ${name}` : [],
  );
  refuse(
    `${cluster.name} has been set up before, and no node has its data now. Missing or blank: ${listed(disks)}. If their storage is not mounted, mount it. If the data are lost for good, run 'udrbd remove ${cluster.name}', and apply a copy of its file to begin with an empty volume.`,
  );
}

/** A node's device has at least the sectors of its disk, and XFS or a partition table cannot be used on larger ones. */
function checkSectors({ cluster, members }: Situation): void {
  const usable = Math.min(...members.flatMap(({ sectors }) => sectors?.largestUsable ?? []));
  for (const { name, sectors: { ofNewDisk = 0 } = {} } of members)
    if (ofNewDisk > usable)
      refuse(
        `the new disk of ${name} has sectors of ${ofNewDisk} bytes, and the data of ${cluster.name} need ${usable}, so they could not be used there after a fail-over. Give ${name} a disk with sectors of ${usable} bytes, or a file on a file system on that disk.`,
      );
}

/** A machine that has got another name runs the resource under that one. */
function checkNames({ cluster, members }: Situation): void {
  for (const { from, to } of members.flatMap(({ renamed = [] }) => renamed))
    if (members.some(({ name, isUp }) => name === to && !isUp)) refuse(cutOff(cluster, from));
}

function checkMembership({ cluster, members }: Situation): void {
  const outside = members.filter(({ membership }) => membership === 'none');
  if (outside.length > 0 && members.some(({ membership }) => membership === 'other'))
    refuse(
      `the Pacemaker cluster of ${cluster.name} lacks ${listed(names(outside))}. Add the node to the cluster first, or run 'udrbd apply' with the resource that it was made for.`,
    );
}

/** The Primary keeps its quorum while votes are added, and while nodes and disks are away for their change. */
function checkService({ cluster, members, leavers, primary }: Situation): void {
  if (primary === undefined) return;
  const needsQuorum = cluster.nodes.length + leavers.length > 2;
  if (leavers.includes(primary) || (primary.isMoved === true && needsQuorum))
    refuse(
      `${primary.name} is Primary, and this change takes it away. Move the service to another node first: udrbd move ${cluster.name} NODE`,
    );
  const isSwitching = members.some(switchesTls);
  const away = isSwitching || members.some(({ changesDisk }) => changesDisk) ? 1 : 0;
  const isChanging =
    away > 0 || leavers.length > 0 || members.some(({ isInstalled, isMoved }) => !isInstalled || isMoved);
  if (!isChanging || !needsQuorum) return;
  const staying = members.filter(staysUp);
  const isReconnected = ({ name, hasData, standAlone = [] }: Node): boolean =>
    isSwitching &&
    hasData === true &&
    (standAlone.length > 0 || members.some((one) => one.standAlone?.includes(name)));
  const good = staying.filter((node) => node.isUpToDate === true || isReconnected(node)).length - away;
  const disks = diskfulNodes(cluster).length + leavers.filter(({ hasData }) => hasData).length;
  const votes = cluster.nodes.length + leavers.length;
  const remaining = { nodes: staying.length - Number(isSwitching), copies: good };
  const absent = members.flatMap(({ name, isInstalled, isUp, hasDisk, isUpToDate }) =>
    !isInstalled || (isUp && (!hasDisk || isUpToDate))
      ? []
      : ` ${cluster.name} is ${isUp ? 'not UpToDate' : 'down'} on ${name}.`,
  );
  const { redundancy } = primary;
  const option =
    typeof redundancy === 'number' || redundancy === 'all'
      ? ` Its quorum-minimum-redundancy is ${redundancy}.`
      : '';
  if (!surelyKeepsQuorum({ nodes: votes, disks, redundancy }, remaining))
    refuse(
      `${primary.name} would lose quorum: during this change only ${good} of ${disks} disks are UpToDate, and ${staying.length} of ${votes} nodes are up. Bring the others back first, or change one node at a time.${option}${absent.join('')}`,
    );
}

/** Only a manager moves a file system that is mounted. */
function checkMount({ cluster: { name, mount, manager }, members, primary }: Situation): void {
  const folder = primary?.fileSystem?.folder;
  if (manager !== undefined || mount === undefined || folder === undefined || folder === mount) return;
  if (members.some(({ changesMount }) => changesMount))
    refuse(
      `${name} is mounted on ${folder} of ${primary?.name}, and apply does not move it to ${mount}. First run there: umount ${folder}`,
    );
}

function checkTls({ members, leavers }: Situation): void {
  const isRebuilt =
    leavers.length > 0 ||
    members.some(({ isMoved, changesDisk, changesSecret }) => isMoved || changesDisk || changesSecret);
  if (isRebuilt && members.some(switchesTls))
    refuse(
      "TLS cannot change together with nodes, addresses, disks or the secret. Run 'udrbd init --from' and 'udrbd apply' for each in turn.",
    );
}

/** A node that runs on with the old secret would be cut off: by Corosync at once, and by DRBD at its next connect. */
function checkSecret({ cluster, members, leavers }: Situation): void {
  if (!members.some(({ changesSecret }) => changesSecret)) return;
  const taking = names([...members, ...leavers]);
  const absent = members
    .flatMap(({ connected = [] }) => connected)
    .find(({ name }) => !taking.includes(name));
  if (absent !== undefined)
    refuse(
      `${absent.name} runs ${cluster.name}, and would keep the old secret. Let it take part, or take ${cluster.name} down there.`,
    );
  if (leavers.length > 0 && members.some(({ changesKey }) => changesKey))
    refuse(
      "Corosync's key cannot change while a node is removed. Apply --remove first, and then --new-secret.",
    );
}

function keySteps({ members }: Situation): PlannedStep[] {
  const changing = members.filter(({ changesKey }) => changesKey);
  return [...each(changing, 'install-key'), ...each(changing, 'reload-key')];
}

/** One connection after the other, each back and in sync before the next. */
function tlsSteps({ members }: Situation): PlannedStep[] {
  const running = members
    .filter(({ isUp }) => isUp)
    .toSorted((a, b) => Number(a.isPrimary) - Number(b.isPrimary));
  const pairs = running.flatMap((node, index) =>
    running.slice(index + 1).map((peer) => [node, peer] as const),
  );
  const among =
    (list: 'otherTls' | 'standAlone') =>
    ([node, peer]: readonly [Node, Node]): boolean =>
      node[list]?.includes(peer.name) === true || peer[list]?.includes(node.name) === true;
  // What an interrupted run has left disconnected comes back first.
  const chosen = members.some(switchesTls)
    ? [...pairs.filter(among('standAlone')), ...pairs.filter(among('otherTls'))]
    : [];
  const between = [...new Set(chosen)].flatMap(([node, peer]) =>
    (['switch-tls', 'connect', 'await-peers'] as const).flatMap((step) => [
      { node: node.name, step, peers: [peer.name] },
      { node: peer.name, step, peers: [node.name] },
    ]),
  );
  // The set-up connects these.
  const toAbsent = running.flatMap(({ name, otherTls = [] }): PlannedStep[] => {
    const peers = otherTls.filter((peer) => !names(running).includes(peer));
    return peers.length === 0 ? [] : [{ node: name, step: 'switch-tls', peers }];
  });
  return [...between, ...toAbsent];
}

/** Only the target of a resync sees it advance, so targets are asked first. */
const syncSteps = (members: readonly Node[], leader: Node): PlannedStep[] => [
  ...members
    .filter((node) => node.hasDisk && node.isUpToDate !== true && node !== leader)
    .map((node) =>
      waiting(
        node,
        members.filter((peer) => peer === leader || peer.isUpToDate),
      ),
    ),
  ...members.map((node) => waiting(node, members)),
];

/** Running nodes learn of the change before a new or moved node appears; the Primary is the last of them. */
function setUpSteps({ members, leavers }: Situation, leader: Node): PlannedStep[] {
  const rank = (node: Node): number => (node === leader ? 2 : node.isPrimary ? 1 : 0);
  const ordered = members.toSorted((a, b) => rank(a) - rank(b));
  const [early, late] = [ordered.filter(staysUp), ordered.filter((node) => !staysUp(node))];
  const oneAtATime = (node: Node): PlannedStep[] => [
    ...each([node], 'set-up'),
    ...(node.changesDisk === true
      ? [
          waiting(
            node,
            early.filter(({ isUpToDate }) => isUpToDate),
          ),
        ]
      : []),
  ];
  return [
    ...each([...leavers, ...members.filter(({ isMoved }) => isMoved)], 'leave'),
    ...early.flatMap(oneAtATime),
    // A disk is overwritten only when those with data are attached: their lock shows if two nodes name one file on a share.
    ...each(late, 'set-up').toSorted((a, b) => Number(a.mayDestroy ?? false) - Number(b.mayDestroy ?? false)),
    ...syncSteps(ordered, leader),
    ...each(leavers, 'remove'),
  ];
}

type Growth = Pick<ApplyPlan, 'lines' | 'warnings'> & { readonly steps: readonly PlannedStep[] };
const NO_GROWTH: Growth = { lines: [], warnings: [], steps: [] };

function fileSystemGrowth(
  { cluster, members, primary }: Situation,
  bytes: number,
  isResized: boolean,
): Growth {
  const found = primary?.fileSystem;
  const isSmall = members.some(({ fileSystemBytes = Infinity }) => fileSystemBytes + SLACK <= bytes);
  if (primary === undefined || found === undefined)
    return {
      ...NO_GROWTH,
      warnings:
        isResized || isSmall
          ? [
              `${cluster.name} is not mounted, so what is on it does not grow. Mount it and apply again, or grow it yourself.`,
            ]
          : [],
    };
  if (!isResized && found.bytes + SLACK > bytes) return NO_GROWTH;
  if (found.obstacle !== undefined) return { ...NO_GROWTH, warnings: [`${primary.name}: ${found.obstacle}`] };
  const text = `grow the file system (${found.kind}) on ${found.folder}`;
  return { lines: [[primary.name, { text }]], warnings: [], steps: each([primary], 'grow-file-system') };
}

function growth(situation: Situation, leader: Node): Growth {
  const { cluster, members, primary } = situation;
  const disks = members.filter(({ hasDisk }) => hasDisk);
  const now = Math.max(...members.map(({ deviceBytes = 0 }) => deviceBytes));
  const possible = Math.min(...disks.map(({ room }) => room?.grown ?? 0));
  if (!disks.some(({ hasData }) => hasData) || now === 0) return NO_GROWTH;
  if (possible <= now) return fileSystemGrowth(situation, now, false);
  if (disks.length < diskfulNodes(cluster).length)
    return {
      lines: [],
      steps: [],
      warnings: [`${cluster.name} grows only when every node with a disk takes part.`],
    };
  const resizer = primary?.hasDisk === true ? primary : leader;
  const rest = makesFileSystem(situation, leader) ? NO_GROWTH : fileSystemGrowth(situation, possible, true);
  return {
    lines: [
      [
        resizer.name,
        {
          text: `grow ${cluster.name} on all nodes from ${roughSize(now)} to ${roughSize(possible)}, and zero the new space`,
        },
      ],
      ...rest.lines,
    ],
    warnings: rest.warnings,
    steps: [
      ...each(disks, 'grow-disk').map((step) => ({ ...step, bytes: possible })),
      ...each([resizer], 'resize'),
      ...rest.steps,
    ],
  };
}

function leaderOf({ cluster, members }: Situation): Node {
  const disks = members.filter(({ hasDisk }) => hasDisk);
  return (
    disks.find(({ becomesSource }) => becomesSource) ??
    disks.find(({ isPrimary }) => isPrimary) ??
    disks.find(({ isUpToDate }) => isUpToDate) ??
    disks.find(({ hasData }) => hasData) ??
    disks[0] ??
    refuse(`no node of ${cluster.name} with a disk takes part.`)
  );
}

const isNewResource = ({ members }: Situation): boolean =>
  !members.some(({ hasData, becomesSource }) => hasData === true || becomesSource === true);

const makesFileSystem = (situation: Situation, leader: Node): boolean =>
  situation.cluster.mount !== undefined && (isNewResource(situation) || leader.needsFileSystem === true);

function checkFilesFit(situation: Situation, leader: Node): void {
  if (!makesFileSystem(situation, leader)) return;
  const deviceBytes = Math.min(...situation.members.flatMap(({ room }) => room?.grown ?? []));
  const obstacle = whyFilesDoNotFit(situation.cluster, leader.bytesToCopy ?? 0, deviceBytes);
  if (obstacle !== undefined) refuse(`${leader.name}: ${obstacle}`);
}

function firstUse(situation: Situation, leader: Node): PlanLines {
  const {
    cluster: { mount, manager, filesystem = 'ext4' },
    members,
  } = situation;
  // A run that was cut short in its mkfs has left the leader Primary.
  const isUnused =
    mount !== undefined &&
    (leader.needsFileSystem === true || !members.some(({ seesPrimary }) => seesPrimary));
  const texts = [
    isNewResource(situation) && 'declare the empty disks UpToDate, without a sync',
    makesFileSystem(situation, leader) &&
      `make ${filesystem === 'btrfs' ? 'a' : 'an'} ${filesystem} file system, with a copy of what is in ${mount}`,
    isUnused && manager === undefined && `mount it on ${mount}`,
    ...(leader.ofManager?.texts ?? []),
  ];
  return texts.flatMap((text) => (text === false ? [] : [[leader.name, { text }] as const]));
}

/** What all nodes have in common is said once. */
function nodeLines({ cluster, members, leavers }: Situation): PlanLines {
  const nodes = [...members, ...leavers];
  const isShared = ({ text, destroysData }: Change): boolean =>
    destroysData !== true &&
    members.length === cluster.nodes.length &&
    nodes.length > 1 &&
    nodes.every(({ changes }) => changes.some((one) => one.text === text));
  return [
    ...(nodes[0]?.changes ?? []).filter(isShared).map((change) => ['all', change] as const),
    ...nodes.flatMap(({ name, changes }) =>
      changes.filter((one) => !isShared(one)).map((change) => [name, change] as const),
    ),
  ];
}

function fullSyncs({ members }: Situation): PlanLines {
  if (!members.some(({ hasData }) => hasData)) return [];
  return members
    .filter(({ hasDisk, hasData, changes }) => hasDisk && hasData !== true && changes.length > 0)
    .map(({ name }) => [name, { text: 'get all data from a peer, by a full sync' }] as const);
}

/** What an administrator has stopped stays so: there is nothing to do, or it cannot be done now. */
function whileHeld({ members }: Situation, leader: Node, lines: PlanLines): ApplyPlan {
  const holds = members.flatMap(({ name, hold }) =>
    hold === undefined ? [] : `${name}: ${hold.reason}, and stays so. To end that: ${hold.command}`,
  );
  if (lines.length > 0)
    refuse(
      `this change needs all its nodes at work:\n${planText(lines)}\n${holds.join('\n')}\nOr leave a node out with --without HOST.`,
    );
  return { leader: leader.name, lines, warnings: holds, setUp: [], finish: [], unmet: [] };
}

/** `surveys`: of the nodes that take part, and of removed ones that have answered. */
export function planApply(cluster: Cluster, surveys: ReadonlyMap<string, Survey>): ApplyPlan {
  const all = [...surveys].map(([name, survey]): Node => {
    const hasDisk = diskfulNodes(cluster).some((node) => node.name === name);
    return { ...survey, name, hasDisk };
  });
  const members = all.filter(({ name }) => cluster.nodes.some((node) => node.name === name));
  const leavers = all.filter((node) => node.isInstalled && !members.includes(node));
  const nodes = [...members, ...leavers];
  const situation = { cluster, members, leavers, primary: nodes.find(({ isPrimary }) => isPrimary) };
  const leader = leaderOf(situation);
  const [ofNodes, grown] = [nodeLines(situation), growth(situation, leader)];
  if (members.some(({ hold }) => hold !== undefined))
    return whileHeld(situation, leader, [...ofNodes, ...grown.lines]);
  for (const check of [
    checkData,
    checkLostDisks,
    checkSectors,
    checkNames,
    checkMembership,
    checkMount,
    checkTls,
    checkSecret,
    checkService,
  ])
    check(situation);
  checkFilesFit(situation, leader);
  const ofUse = firstUse(situation, leader);
  const lines = [...ofNodes, ...fullSyncs(situation), ...ofUse, ...grown.lines];
  const isBegun = ofUse.length > 0 || (cluster.manager !== undefined && lines.length > 0);
  const resizing = grown.steps.some(({ step }) => step === 'resize') ? grown.lines.slice(0, 1) : [];
  return {
    leader: leader.name,
    lines,
    hasSource: members.some(({ hasData }) => hasData),
    warnings: [
      ...nodes.flatMap(({ name, warnings }) => warnings.map((text) => `${name}: ${text}`)),
      ...(leader.ofManager?.warnings ?? []),
      ...grown.warnings,
    ],
    setUp:
      ofNodes.length === 0
        ? syncSteps(members, leader)
        : [...keySteps(situation), ...tlsSteps(situation), ...setUpSteps(situation, leader)],
    finish: [
      ...grown.steps,
      { node: leader.name, step: isBegun ? 'begin-use' : 'report', peers: names(members) },
    ],
    // The first use waits for the nodes that were left out.
    unmet: [...ofNodes, ...resizing, ...(members.length === cluster.nodes.length ? ofUse : [])],
  };
}

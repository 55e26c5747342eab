/** What `apply` would change on this node, and what it has to know to order the changes. Changes nothing. */
import { DiskState } from '../../contract/states';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { endpoint, listed } from '../cluster';
import { fileDifferences } from '../file-differences';
import { isSameVersion } from '../file-history';
import { sizeText } from '../join-notes';
import { type Action } from '../join/action';
import { needsFileSystem } from '../join/file-system';
import { firewallWarnings } from '../join/firewall';
import { hasPrimary } from '../join/first-use';
import { type Installation, isIncluded } from '../join/install-resource';
import { type Joining } from '../join/joining';
import { bytesToCopy, whyUnprotected } from '../join/mount-point';
import { membership, readCib } from '../join/pacemaker';
import { describeLoading, refuseTakenIds, retryActions } from '../join/pacemaker-resources';
import { describeContents, type DiskPlan, roomOf } from '../join/plan-disk';
import { ask } from '../../command/programs';
import { hasContent } from '../join/put-file';
import { checkRoom } from '../join/reserve-space';
import { connectedPeers } from '../join/resource-state';
import { planSetUp, type SetUp } from '../join/set-up';
import { fileBytes } from '../log-size';
import { clusterOfText, diskOptionValues, mainConfigFile } from '../read-cluster';
import { sparseWarning } from '../sparse-files';
import { checkEdits } from './check-edits';
import { growsReserved, mountedFileSystem } from './grow';
import { type Survey } from './node-messages';
import { type Change } from '../../command/confirm-plan';
import { parseSize } from '../../lab/size-text';
import { agreedSectorSize } from '../../metadata/sector-size';
import { largestSectorOn, sectorSizeOf } from '../join/disk-contents';

function diskChanges({ cluster, me }: Joining, { steps, contents }: DiskPlan): Change[] {
  const { disk } = me;
  const size = sizeText(cluster.size ?? 0);
  const changes: Change[] = steps.includes('detach')
    ? [{ text: 'detach the present disk, and leave it as it is' }]
    : [];
  const kind = steps.includes('reserve')
    ? `a file of ${size} with its space reserved`
    : `a sparse file of ${size}`;
  if (steps.includes('make-file')) return [...changes, { text: `create ${disk}, ${kind}` }];
  if (contents === undefined) return changes;
  if (steps.includes('set-size'))
    changes.push({ text: `enlarge ${disk} to ${sizeText(fileBytes(cluster))}` });
  if (steps.includes('reserve')) changes.push({ text: `reserve the space of ${disk}` });
  if (steps.includes('wipe-data'))
    changes.push({
      text: `overwrite ${disk}, which holds ${describeContents(contents)}`,
      destroysData: true,
    });
  else if (steps.includes('stamp-empty')) changes.push({ text: `take the empty disk ${disk}` });
  else if (steps.includes('declare-good'))
    changes.push({ text: `keep the data on ${disk}, and copy them to the others` });
  return changes;
}

function fileChanges(joining: Joining, { target, files, installed }: Installation): string[] {
  const { cluster, text } = joining;
  const keys = [...files].filter(([place, content]) => place !== target && !hasContent(place, content));
  const main = mainConfigFile();
  return [
    ...(installed !== undefined && isSameVersion(installed.text, text)
      ? []
      : [`install revision ${cluster.revision} as ${target}`]),
    ...(installed === undefined ? [] : fileDifferences(installed, joining)),
    ...(isIncluded(target) ? [] : [`make sure that ${main} includes it`]),
    ...(keys.length > 0 ? ['install certificates'] : []),
  ];
}

/** Where the running resource differs from the file that is installed, in the words of `drbdadm plan`. */
function adjustments(name: string): string[] {
  const said = ask('drbdadm', 'plan', '--text', 'adjust', name);
  if (said === undefined) return [`adjust ${name} to its file`];
  return [...said.matchAll(/^(\S.*)((?:\n {2}.*)+)/gm)].map(
    ([, subject, lines = '']) => `adjust ${subject}: ${lines.trim().split(/\n +/).join('; ')}`,
  );
}

function otherChanges(joining: Joining, setUp: SetUp): Change[] {
  const { cluster, me } = joining;
  const { installation, state, isMoved, hold, otherTls } = setUp;
  const texts = [
    setUp.wasInterrupted && 'finish the set-up that was interrupted',
    ...fileChanges(joining, installation),
    isMoved && `take ${cluster.name} down here, and bring it up at ${endpoint(me)}`,
    isMoved &&
      cluster.manager === 'pacemaker' &&
      membership(cluster) === 'ours' &&
      'stop Pacemaker and Corosync meanwhile, with all that they run here',
    otherTls.length > 0 &&
      `connect to ${listed(otherTls)} anew, one at a time, ${cluster.tls === undefined ? 'without' : 'with'} TLS`,
    setUp.changesKey && "replace Corosync's key, and reload Corosync",
    state === undefined && hold === undefined && `bring ${cluster.name} up`,
    ...(state === undefined || installation.installed === undefined ? [] : adjustments(cluster.name)),
  ];
  return texts.flatMap((one) => (one === false ? [] : { text: one }));
}

function ofPacemaker(joining: Joining): Survey['ofManager'] {
  const { cluster, me } = joining;
  const cib = membership(cluster) === 'none' ? undefined : readCib();
  refuseTakenIds(joining, cib);
  return me.disk === undefined ? undefined : describeLoading(joining, cib);
}

/** They are carried out by the leader, once Pacemaker sees this node. */
const retries = ({ cluster, me }: Joining): Action[] =>
  cluster.manager === 'pacemaker' ? retryActions(cluster, [me.name], readCib()) : [];

function renamedPeers({ cluster }: Joining, { installation, state }: SetUp): NonNullable<Survey['renamed']> {
  return (installation.installed?.cluster.nodes ?? []).flatMap(({ id, name: from }) => {
    const to = cluster.nodes.find((node) => node.id === id)?.name ?? from;
    const isConnected = state?.peers.some((peer) => peer.id === id && peer.isConnected) === true;
    return to !== from && isConnected ? { from, to } : [];
  });
}

function sectorsOf(
  { cluster, me, text }: Joining,
  { disk, state }: SetUp,
  hasData: boolean,
): NonNullable<Survey['sectors']> {
  if (me.disk === undefined) return {};
  const isSource = disk.steps.includes('declare-good');
  const isNew = disk.steps.includes('create-md');
  const ofNewDisk = isNew && !isSource ? { ofNewDisk: sectorSizeOf(me.disk) } : {};
  if (!hasData && (!isSource || disk.steps.includes('stamp-empty'))) return ofNewDisk;
  const present = state?.isAttached === true ? state.backingDevice : me.disk;
  const largestUsable = Math.max(
    largestSectorOn(present) ?? 0,
    sectorSizeOf(present),
    agreedSectorSize(isNew ? 0 : (disk.contents?.metaData[0]?.record.flags ?? 0)),
    ...diskOptionValues(clusterOfText(text, cluster.name), 'block-size').map(
      (value) => parseSize(value) ?? 0,
    ),
  );
  return { ...ofNewDisk, largestUsable };
}

export async function survey(joining: Joining): Promise<Survey> {
  const { cluster, me } = joining;
  const setUp = await planSetUp(joining, checkEdits);
  const { state, disk, installation, isMoved } = setUp;
  if (me.disk !== undefined && (await growsReserved(cluster, me.disk))) checkRoom(cluster, me.disk);
  const isAttached = state?.isAttached === true;
  const isStored =
    disk.steps.length === 0 && disk.contents?.metaData[0]?.record.currentUuid !== UUID_JUST_CREATED;
  const isEmptySource = disk.steps.includes('declare-good') && disk.steps.includes('stamp-empty');
  const isUnconnected = state?.peers.every(({ isConnected }) => isConnected) !== true;
  const keepsDisk = isAttached && disk.steps.length === 0;
  const hasData = me.disk !== undefined && (isAttached ? !state.isJustCreated : isStored);
  const lacksFileSystem =
    cluster.mount !== undefined && (isEmptySource || (keepsDisk && needsFileSystem(joining, state)));
  const warnings =
    me.disk === undefined ? [] : [sparseWarning(me.disk, cluster.size), whyUnprotected(cluster)];
  return {
    isInstalled: installation.installed !== undefined,
    isUp: state !== undefined,
    isPrimary: state?.isPrimary === true,
    changes: [
      ...otherChanges(joining, setUp),
      ...diskChanges(joining, disk),
      ...[...setUp.services, ...retries(joining)].map(({ text }) => ({ text })),
    ],
    warnings: [
      ...warnings.filter((warning) => warning !== undefined),
      ...(isUnconnected ? firewallWarnings(joining) : []),
    ],
    isUpToDate: state?.disk === DiskState.UpToDate,
    hasData,
    hasLostDisk: setUp.hasLostDisk,
    sectors: sectorsOf(joining, setUp, hasData),
    becomesSource: disk.steps.includes('declare-good'),
    isToKeep: joining.dataOn === me,
    isMoved,
    changesMount:
      installation.installed !== undefined && installation.installed.cluster.mount !== cluster.mount,
    connected: connectedPeers(state),
    renamed: renamedPeers(joining, setUp),
    changesDisk: disk.steps.includes('detach'),
    deviceBytes: state?.hasGoodData === true ? state.bytes : 0,
    redundancy: state?.redundancy,
    room: roomOf(joining, disk),
    fileSystem: state?.isPrimary === true ? mountedFileSystem(joining, state.backingDevice) : undefined,
    fileSystemBytes:
      cluster.mount !== undefined && state?.hasGoodData === true ? disk.contents?.dataEnd : undefined,
    seesPrimary: state !== undefined && hasPrimary(state),
    needsFileSystem: lacksFileSystem,
    bytesToCopy: me.disk !== undefined && (!hasData || lacksFileSystem) ? bytesToCopy(cluster) : 0,
    otherTls: setUp.otherTls,
    changesKey: setUp.changesKey,
    changesSecret: (installation.installed?.cluster ?? cluster).secret !== cluster.secret,
    standAlone: cluster.nodes
      .filter((node) => state?.peers.some(({ id, isStandAlone }) => id === node.id && isStandAlone))
      .map(({ name }) => name),
    hold: setUp.hold,
    ofManager: cluster.manager === 'pacemaker' ? ofPacemaker(joining) : undefined,
    membership:
      cluster.manager === 'pacemaker' && joining.hasCluster !== true ? membership(cluster) : undefined,
  };
}

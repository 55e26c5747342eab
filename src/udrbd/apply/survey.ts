/** What `apply` would change on this node, and what it has to know to order the changes. Changes nothing. */
import { DiskState } from '../../control/contract/states';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { endpoint } from '../cluster';
import { checksumOf, sizeText } from '../join-notes';
import { type Joining } from '../join/joining';
import { membership } from '../join/pacemaker';
import { dataBytes, describeContents, type DiskPlan } from '../join/plan-disk';
import { ask } from '../join/programs';
import { readIfThere } from '../join/put-file';
import { planSetUp, type SetUp } from '../join/set-up';
import { sparseWarning } from '../sparse-files';
import { mountedFileSystem } from './grow';
import { type Change, type Survey } from './node-messages';

function diskChanges({ cluster, me }: Joining, { steps, contents }: DiskPlan): Change[] {
  const { disk } = me;
  const size = sizeText(cluster.size ?? 0);
  const changes: Change[] = steps.includes('detach')
    ? [{ text: 'detach the present disk, and leave it as it is' }]
    : [];
  if (steps.includes('make-file')) return [...changes, { text: `create ${disk}, a sparse file of ${size}` }];
  if (contents === undefined) return changes;
  if (steps.includes('set-size')) changes.push({ text: `enlarge ${disk} to ${size}` });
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

function otherChanges(joining: Joining, { installation, state, isMoved }: SetUp): Change[] {
  const { cluster, me, text } = joining;
  const { target, files, installed } = installation;
  const before = readIfThere(target)?.toString();
  const isSame = before !== undefined && checksumOf(before) === checksumOf(text);
  const hasNewKeys = [...files].some(
    ([place, content]) => place !== target && !readIfThere(place)?.equals(Buffer.from(content)),
  );
  const isAdjusted = state !== undefined && ask('drbdadm', '--dry-run', 'adjust', cluster.name) === '';
  const services = me.disk === undefined ? [] : cluster.services;
  const texts = [
    !isSame && `install revision ${cluster.revision} as ${target}`,
    hasNewKeys && 'install certificates',
    cluster.scrub !== undefined &&
      cluster.scrub !== installed?.scrub &&
      `turn the scrub's timer ${cluster.scrub ? 'on' : 'off'}`,
    isMoved && `change the address to ${endpoint(me)}`,
    state === undefined && `bring ${cluster.name} up`,
    state !== undefined && isSame && !isAdjusted && `adjust ${cluster.name} to its file`,
    installed === undefined &&
      services.length > 0 &&
      `stop and disable ${services.join(', ')}, for the manager to start`,
    installed === undefined && cluster.manager !== undefined && `set up fail-over by ${cluster.manager}`,
  ];
  return texts.flatMap((one) => (one === false ? [] : { text: one }));
}

function roomOf({ cluster: { size = 0 }, me }: Joining, { steps, contents }: DiskPlan): Survey['room'] {
  if (me.disk === undefined || (contents === undefined && !steps.includes('make-file'))) return undefined;
  const bytes = steps.includes('set-size') ? size : (contents?.bytes ?? 0);
  const slots = steps.includes('create-md') ? undefined : contents?.metaData[0]?.record.bmMaxPeers;
  const grown = contents?.isFile === false ? bytes : Math.max(size, bytes);
  return { now: dataBytes(bytes, slots), grown: dataBytes(grown, slots) };
}

export async function survey(joining: Joining): Promise<Survey> {
  const { cluster, me } = joining;
  const setUp = await planSetUp(joining);
  const { state, disk, installation, isMoved } = setUp;
  const isAttached = state?.isAttached === true;
  const isStored =
    disk.steps.length === 0 && disk.contents?.metaData[0]?.record.currentUuid !== UUID_JUST_CREATED;
  const warning = me.disk === undefined ? undefined : sparseWarning(me.disk, cluster.size);
  return {
    isInstalled: installation.installed !== undefined,
    isUp: state !== undefined,
    isPrimary: state?.isPrimary === true,
    changes: [...otherChanges(joining, setUp), ...diskChanges(joining, disk)],
    warnings: warning === undefined ? [] : [warning],
    isUpToDate: state?.disk === DiskState.UpToDate,
    hasData: me.disk !== undefined && (isAttached ? !state.isJustCreated : isStored),
    becomesSource: disk.steps.includes('declare-good'),
    isMoved,
    changesDisk: disk.steps.includes('detach'),
    deviceBytes: state?.hasGoodData === true ? state.bytes : 0,
    room: roomOf(joining, disk),
    fileSystem: state?.isPrimary === true ? mountedFileSystem(joining, state.backingDevice) : undefined,
    authority: cluster.tls && readIfThere(cluster.tls.authority)?.toString(),
    membership: cluster.manager === 'pacemaker' ? membership(cluster) : undefined,
  };
}

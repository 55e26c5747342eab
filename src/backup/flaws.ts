/** Why a backup of this disk would not be a good one: its data may be old, or are known to be damaged. */
import { type ImageFacts } from '../channel/backup-line';
import { type ConnectionSnapshot, type ResourceSnapshot } from '../contract/snapshot';
import { DiskState, diskStateName, Role } from '../contract/states';
import { isConnected, listed, peerName } from '../diagnosis/finding';
import { blocksIn } from '../host-files/scrub/findings';
import { readScrubRecords } from '../host-files/scrub/records';
import { SECTOR, type Subject } from '../command/subject';

/** Stored descriptions have only the sentences, so this is what tells old data from damage. */
export const isDamage = (warning: string): boolean => !/ may have (newer|other) data\.$/.test(warning);

/** The absent peers whose disks could have been written to without us. */
function possibleWriters({ connections }: ResourceSnapshot, volume: number): readonly ConnectionSnapshot[] {
  return connections.filter(
    (peer) =>
      !isConnected(peer) &&
      peer.peerDevices.some(
        (one) => one.volume === volume && one.info.disk > DiskState.Outdated && one.options.bitmap !== false,
      ),
  );
}

/** A sentence, unless this node can be sure that no other one has newer data. `disk`: its state at the moment of the backup. */
export function doubtOf(resource: ResourceSnapshot, volume: number, disk: DiskState): string | undefined {
  if (disk === DiskState.Inconsistent)
    return 'The disk may be a mixture of old and new blocks: check the file system in the image.';
  if (disk !== DiskState.UpToDate)
    return `The disk is ${diskStateName(disk)}: another node may have newer data.`;
  const away = listed(possibleWriters(resource, volume).map(peerName));
  const usesQuorum = ![undefined, 'off', 0].includes(resource.options.quorum);
  const isSure = usesQuorum
    ? resource.devices.some((device) => device.volume === volume && device.info.hasQuorum)
    : [resource, ...resource.connections].some(({ info }) => info.role === Role.Primary);
  return isSure || away === '' ? undefined : `This node is cut off: ${away} may have newer data.`;
}

/** Sentences on what scrubs, verifies and resyncs have found of this node's disk. */
async function knownDamageOf(subject: Subject, { volume, lost }: ImageFacts): Promise<readonly string[]> {
  const { directory, resource, host, control } = subject;
  const { scrub = [], scrubProblem } = await readScrubRecords(directory, resource.name);
  const here = (scrub.find((record) => record.volume === volume)?.damaged ?? []).filter(
    ({ wrong }) => wrong.length === 0 || wrong.includes(host),
  );
  const facts = (await control.facts(resource.name)).flatMap(({ volumes }) => volumes);
  const { differingNodes = [] } = facts.find((one) => one.volume === volume) ?? {};
  const others = resource.connections.filter(({ peerNodeId }) => differingNodes.includes(peerNodeId));
  const name = `${resource.name}/${volume} on ${host}`;
  return [
    here.length > 0 &&
      `A scrub has found damage in ${name}: ${blocksIn(here)} of its blocks, the first at byte ${here[0]?.offset}.`,
    lost[0] !== undefined &&
      `${name} has damaged sectors that no resync could bring, the first at byte ${lost[0].sector * SECTOR}: the image has old data there.`,
    others.length > 0 && `A verify has found that ${name} differs from ${listed(others.map(peerName))}.`,
    scrubProblem !== undefined && `What scrubs have found in ${name} is not known: ${scrubProblem}.`,
  ].filter((sentence) => sentence !== false);
}

/** Sentences. `subject` has the state right after the moment of the backup. */
export const flawsOf = async (subject: Subject, image: ImageFacts): Promise<readonly string[]> =>
  [doubtOf(subject.resource, image.volume, image.disk) ?? [], await knownDamageOf(subject, image)].flat();

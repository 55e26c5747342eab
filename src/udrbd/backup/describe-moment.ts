/** The description of a backup that has begun, but for its checksums. */
import { type ImageFacts, imageSocketPath } from '../../control/channel/backup-line';
import { DiskState, diskStateName, Role, roleName } from '../../control/contract/states';
import { isConnected, listed, peerName } from '../../control/diagnosis/finding';
import { blocksIn } from '../../control/scrub/findings';
import { readScrubRecords } from '../../control/scrub/records';
import { secretsRemoved } from '../../language/masked-secrets';
import { ask } from '../join/programs';
import { roughSize } from '../sparse-files';
import { contentsOf } from './contents';
import { type Description } from './description';
import { NbdPipeline } from './nbd-pipeline';
import { PIECE } from './pieces';
import { SECTOR, type Subject } from './subject';
import { isUnfinishedRestore } from './unfinished-restore';

const DOUBTS: Readonly<Partial<Record<DiskState, string>>> = {
  [DiskState.Inconsistent]:
    'The disk may be a mixture of old and new blocks: check the file system in the image.',
  [DiskState.Outdated]: 'Another node may have newer data.',
  [DiskState.Consistent]: 'Another node may have newer data.',
};

const absentPeers = ({ resource }: Subject): string =>
  listed(resource.connections.filter((peer) => !isConnected(peer)).map(peerName));

function doubtOf(subject: Subject, { disk }: ImageFacts): string | undefined {
  const away = absentPeers(subject);
  const follows = subject.resource.connections.some((peer) => peer.info.role === Role.Primary);
  return DOUBTS[disk] ?? (away === '' || follows ? undefined : `${away} may have other data.`);
}

export function stateLine(subject: Subject, image: ImageFacts): string {
  const { volume, size, role, disk, currentUuid } = image;
  const [away, doubt] = [absentPeers(subject), doubtOf(subject, image)];
  const link = away === '' ? '' : `, not connected to ${away}`;
  const facts = `${roleName(role)}, ${diskStateName(disk)}${link}, ${roughSize(size)}, current UUID ${currentUuid}`;
  return `${subject.resource.name}/${volume} on ${subject.host}: ${facts}.${doubt === undefined ? '' : ` ${doubt}`}`;
}

export const isHalfRestored = async ({ directory }: Subject, image: ImageFacts): Promise<boolean> =>
  isUnfinishedRestore(await headOf(directory, image));

/** Sentences on what scrubs, verifies and resyncs have found of this node's disk, and on what a restore has left. */
export async function knownDamageOf(subject: Subject, image: ImageFacts): Promise<readonly string[]> {
  const { volume, lost } = image;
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
    (await isHalfRestored(subject, image)) &&
      `A restore of ${name} has not finished: the image is partly overwritten, and of no use. Repeat the restore.`,
    here.length > 0 &&
      `A scrub has found damage in ${name}: ${blocksIn(here)} of its blocks, the first at byte ${here[0]?.offset}.`,
    lost[0] !== undefined &&
      `${name} has damaged sectors that no resync could bring, the first at byte ${lost[0].sector * SECTOR}: the image has old data there.`,
    others.length > 0 && `A verify has found that ${name} differs from ${listed(others.map(peerName))}.`,
    scrubProblem !== undefined && `What scrubs have found in ${name} is not known: ${scrubProblem}.`,
  ].filter((sentence) => sentence !== false);
}

async function headOf(directory: string, { minor, size }: ImageFacts): Promise<Uint8Array> {
  const image = await NbdPipeline.open(imageSocketPath(directory, minor));
  const head = new Uint8Array(Math.min(PIECE, size));
  await image.read(0, head);
  await image.close();
  return head;
}

/** Without a configuration file, as under LINSTOR in a container, the daemon tells what it runs. */
const configurationOf = (resource: string): string =>
  secretsRemoved(ask('drbdadm', 'dump', resource) || (ask('drbdsetup', 'show', resource) ?? ''));

export async function describeMoment(
  subject: Subject,
  images: readonly ImageFacts[],
  time: Date,
): Promise<Description> {
  const volumes = [];
  for (const image of images) {
    const { volume, size, sectorSize, currentUuid } = image;
    const state = { role: roleName(image.role), disk: diskStateName(image.disk), currentUuid };
    const contents = contentsOf(await headOf(subject.directory, image));
    const warnings = [doubtOf(subject, image) ?? [], await knownDamageOf(subject, image)].flat();
    volumes.push({ volume, size, sectorSize, ...state, contents, warnings });
  }
  const { name: resource } = subject.resource;
  const configuration = `${configurationOf(resource)}\n`;
  return { resource, host: subject.host, time: time.toISOString(), volumes, configuration };
}

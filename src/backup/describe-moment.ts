/** The description of a backup that has begun, but for its checksums. */
import { type ImageFacts, imageSocketPath } from '../channel/backup-line';
import { diskStateName, roleName } from '../contract/states';
import { isConnected, listed, peerName } from '../diagnosis/finding';
import { secretsRemoved } from '../language/masked-secrets';
import { ask } from '../command/programs';
import { roughSize } from '../diagnosis/quantities';
import { contentsOf } from './contents';
import { type Description } from './description';
import { NbdPipeline } from './nbd-pipeline';
import { PIECE } from './pieces';
import { type Subject } from '../command/subject';
import { isUnfinishedRestore } from '../diagnosis/unfinished-restore';
import { mainConfigFile } from '../command/main-config';
import { hasNoteOfInit } from '../config/file-of-init';
import { loadConfig } from '../config/load-config';
import { fromBytes, toBytes } from '../language/characters';
import { machineFiles } from '../language/read-files';

export function stateLine({ resource, host }: Subject, image: ImageFacts): string {
  const { volume, size, role, disk, currentUuid } = image;
  const away = listed(resource.connections.filter((peer) => !isConnected(peer)).map(peerName));
  const link = away === '' ? '' : `, not connected to ${away}`;
  const facts = `${roleName(role)}, ${diskStateName(disk)}${link}, ${roughSize(size)}, current UUID ${currentUuid}`;
  return `${resource.name}/${volume} on ${host}: ${facts}.`;
}

export const isHalfRestored = async ({ directory }: Subject, image: ImageFacts): Promise<boolean> =>
  isUnfinishedRestore(await headOf(directory, image));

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

function fileOfInit(name: string, nodeName: string): string | undefined {
  const { config } = loadConfig({ configFile: toBytes(mainConfigFile()), nodeName, inherit: true });
  const file = config.resources.find((resource) => resource.name === name)?.origin.file;
  const read = file === undefined ? undefined : machineFiles.read(file);
  return read?.kind === 'text' && hasNoteOfInit(read.text) ? secretsRemoved(fromBytes(read.text)) : undefined;
}

export async function describeMoment(
  subject: Subject,
  images: readonly ImageFacts[],
  time: Date,
  flaws: ReadonlyMap<number, readonly string[]>,
): Promise<Description> {
  const volumes = [];
  for (const image of images) {
    const { volume, size, sectorSize, currentUuid } = image;
    const state = { role: roleName(image.role), disk: diskStateName(image.disk), currentUuid };
    const contents = contentsOf(await headOf(subject.directory, image));
    const warnings = flaws.get(volume) ?? [];
    volumes.push({ volume, size, sectorSize, ...state, contents, warnings });
  }
  const { name: resource } = subject.resource;
  const configuration = `${configurationOf(resource)}\n`;
  return {
    resource,
    host: subject.host,
    time: time.toISOString(),
    volumes,
    configuration,
    resourceFile: fileOfInit(resource, subject.host),
  };
}

/** `--keep`: merges the oldest points of a chain. Points that are damaged, or were taken of old data, do not count. */
import fs from 'node:fs';
import path from 'node:path';
import { SetupError } from '../../command/setup-error';
import { Checksum } from '../checksum';
import { type Description, isSound, type VolumeDescription } from '../description';
import { forgetCached, syncFolder } from '../stable-files';
import { type Chain, chainFileOf } from './chain';
import { checkChain } from './check-chain';
import { commitInto } from './qcow2';
import { problemOf, readChecksum, readLayers, wrongChecksum } from './read-points';

/**
 * Throws unless the image is as good as those that it replaces. If its layers lead from the checksum of the oldest point to its
 * own, any damage is in blocks that all of them share, and the base need not be read.
 */
async function checkHeir(
  chain: Chain,
  point: string,
  { volume, checksum }: VolumeDescription,
): Promise<void> {
  const files = chain.filesOf(point, volume);
  const [oldest] = chain.points().filter((one) => chain.damageOf(one) === undefined);
  if (files.length > 1 && oldest !== undefined && files.at(-1) === chain.imageOf(oldest, volume)) {
    const base = chain.describe(oldest).volumes.find((one) => one.volume === volume);
    if ((await readLayers(files, base?.checksum)).checksum === checksum) return;
  }
  const file = chain.imageOf(point, volume);
  if ((await readChecksum(file)).checksum !== checksum) throw new SetupError(wrongChecksum(file));
}

function isGood(chain: Chain, point: string): boolean {
  try {
    return chain.damageOf(point) === undefined && isSound(chain.describe(point));
  } catch (error) {
    if (error instanceof SetupError) return false;
    throw error;
  }
}

/** The oldest point that stays, checked; undefined if none goes. */
async function heirOf(chain: Chain, count: number, onDamage: (problem: string) => void) {
  const sound = (): readonly string[] => chain.points().filter((one) => isGood(chain, one));
  const heir = sound().at(-count);
  if (heir === undefined || chain.files()[0]?.point === heir) return undefined;
  const problem = await problemOf(async () => {
    for (const volume of chain.describe(heir).volumes) await checkHeir(chain, heir, volume);
  });
  if (problem === undefined) return heir;
  onDamage(problem);
  await checkChain(chain);
  const other = sound().at(-count);
  if (other === heir) throw new SetupError(problem);
  return other;
}

async function merge(chain: Chain, point: string, chains: readonly (readonly string[])[]): Promise<void> {
  const description = chain.describe(point);
  const withLengths = (lengthOf: (file: string) => number, isFull: boolean): Description => ({
    ...description,
    volumes: description.volumes.map(({ link, ...one }) => ({
      ...one,
      ...(link && {
        link: {
          ...link,
          isFull: isFull || link.isFull,
          fileBytes: lengthOf(chain.imageOf(point, one.volume)),
        },
      }),
    })),
  });
  chain.put(
    point,
    withLengths(() => 0, false),
  );
  for (const files of chains.filter(({ length }) => length > 1)) {
    const [file = '', base = ''] = [files[0], files.at(-1)];
    commitInto(base, file);
    forgetCached(base);
    if ((await readLayers(files, undefined)).checksum !== new Checksum().text)
      throw new SetupError(`${base} does not give back what was merged into it`);
    fs.renameSync(base, file);
  }
  syncFolder(chain.folder);
  chain.put(
    point,
    withLengths((file) => fs.statSync(file).size, true),
  );
}

/**
 * Resolves with the points that are gone. What was interrupted is completed by the next call. `beforeChange` may throw, and is told by
 * how many bytes the chain can grow during the merge.
 */
export async function keepPoints(
  chain: Chain,
  count: number,
  onDamage: (problem: string) => void,
  beforeChange?: (growth: number) => void,
): Promise<readonly string[]> {
  const heir = await heirOf(chain, count, onDamage);
  if (heir === undefined) return [];
  const expired = chain.points().slice(0, chain.points().indexOf(heir));
  const chains = chain.describe(heir).volumes.map(({ volume }) => chain.filesOf(heir, volume));
  const foreign = chains
    .flat()
    .find((file) => chainFileOf(file) === undefined || path.dirname(file) !== path.resolve(chain.folder));
  if (foreign !== undefined)
    throw new SetupError(`${heir} is based on ${foreign}, which is not of this chain`);
  const layers = chains.flatMap((files) => files.slice(0, -1));
  beforeChange?.(layers.reduce((sum, file) => sum + fs.statSync(file).size, 0));
  // Their base is about to change.
  for (const point of expired) fs.rmSync(path.join(chain.folder, `${point}.json`));
  syncFolder(chain.folder);
  if (chains.some(({ length }) => length > 1)) await merge(chain, heir, chains);
  const first = Number.parseInt(heir, 10);
  for (const { file, number } of chain.files()) if (number < first) fs.rmSync(file);
  return expired;
}

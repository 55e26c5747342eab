/** Reads every point of a chain, and leaves a note at those that cannot be restored. */
import { SetupError } from '../../command/setup-error';
import { damageIn } from '../description';
import { NoVerdict } from '../no-verdict';
import { forgetCached } from '../stable-files';
import { takenDuringRestore, UNFINISHED_RESTORE } from '../../diagnosis/unfinished-restore';
import { type Chain } from './chain';
import { noteChecked } from './check-times';
import { problemOf, readChecksum, readLayers, wrongChecksum } from './read-points';

/** `found`: what the files of the points before add up to. */
async function checkPoint(chain: Chain, point: string, found: Map<string, string>): Promise<void> {
  const problems: string[] = [];
  for (const described of chain.describe(point).volumes) {
    const [file = '', below = ''] = chain.filesOf(point, described.volume);
    forgetCached(file);
    const before = found.get(below);
    const { size, checksum } = await (before === undefined
      ? readChecksum(file)
      : readLayers([file, below], before));
    found.set(file, checksum);
    if (size !== described.size || checksum !== described.checksum) problems.push(wrongChecksum(file));
    if (described.contents.text === UNFINISHED_RESTORE) problems.push(takenDuringRestore(file));
    problems.push(...damageIn(described, file));
  }
  if (problems[0] !== undefined) throw new SetupError(problems[0]);
}

/** Resolves with the points that have failed. */
export async function checkChain(
  chain: Chain,
  onChecked?: (point: string, problem: string | undefined) => void,
): Promise<readonly string[]> {
  const [found, failed] = [new Map<string, string>(), new Array<string>()];
  const [points, began] = [chain.points(), Date.now()];
  for (const point of points) {
    const problem = await problemOf(() => checkPoint(chain, point, found)).catch((error: unknown) => {
      throw error instanceof NoVerdict
        ? new NoVerdict(`could not check ${point}: ${error.message}. Put that right, and try again`)
        : error;
    });
    chain.noteDamage(point, problem);
    if (problem !== undefined) failed.push(point);
    onChecked?.(point, problem);
  }
  noteChecked(chain, points, began);
  return failed;
}

/** Which resource may add to a chain (../owner.ts). */
import fs from 'node:fs';
import path from 'node:path';
import { SetupError } from '../../command/setup-error';
import { type ResourceSnapshot } from '../../contract/snapshot';
import { errorText } from '../../program/system-error';
import { say } from '../../program/write-line';
import { areBackupsOf, currentUuidsOf, type Stored } from '../owner';
import { replaceFile, syncFolder } from '../stable-files';
import { type Chain } from './chain';
import { isSound } from '../description';

/** A line for each volume that was restored from the chain: the point that was the latest then, and the volume's current UUID. */
const heirsFile = ({ folder }: Chain): string => path.join(folder, '.restored-into');

function heirsAt(chain: Chain, point: string): string[] {
  const lines = fs.existsSync(heirsFile(chain)) ? fs.readFileSync(heirsFile(chain), 'utf8').split('\n') : [];
  return lines.flatMap((line) => (line.startsWith(`${point} `) ? line.slice(point.length + 1) : []));
}

function* latestFirst(chain: Chain): Generator<Stored> {
  for (const point of chain.points().toReversed()) {
    try {
      const description = chain.describe(point);
      yield {
        uuids: [...description.volumes.map(({ currentUuid }) => currentUuid), ...heirsAt(chain, point)],
        isSound: isSound(description),
      };
    } catch (error) {
      if (!(error instanceof SetupError)) throw error;
      yield { uuids: heirsAt(chain, point), isSound: false };
    }
  }
}

export const isChainOf = (resource: ResourceSnapshot, chain: Chain): boolean =>
  areBackupsOf(resource, latestFirst(chain));

/** After a restore: that resource may continue the chain, on any of its nodes. */
export function noteHeir(resource: ResourceSnapshot, chain: Chain): void {
  const latest = chain.points().at(-1);
  if (latest === undefined || isChainOf(resource, chain)) return;
  const uuids = [...heirsAt(chain, latest), ...currentUuidsOf(resource)];
  replaceFile(heirsFile(chain), uuids.map((uuid) => `${latest} ${uuid}\n`).join(''));
}

/** For `--new-chain`, in one step, so that the chain is whole at any moment. */
export function moveAside({ folder }: Chain): void {
  const real = fs.realpathSync(folder);
  const aside = `${real}.before-${new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '')}`;
  try {
    fs.renameSync(real, aside);
  } catch (error) {
    throw new SetupError(`cannot move ${folder} aside: ${errorText(error)}. Choose another folder`);
  }
  fs.mkdirSync(real, { mode: 0o700 });
  syncFolder(path.dirname(real));
  say(
    2,
    `The backups of the other resource are now in ${aside}. Delete that folder when you no longer need them.`,
  );
}

/** `udrbd backup --check`: reads a stored backup, without a resource or a daemon. */
import path from 'node:path';
import { say } from '../../program/write-line';
import { SetupError } from '../../command/setup-error';
import { roughSize } from '../../diagnosis/quantities';
import { type Chain, chainAt } from '../chain/chain';
import { checkChain } from '../chain/check-chain';
import { requireQemu } from '../chain/qcow2';
import { originOf } from '../description';
import { checkImages, limitOfCheck } from './check-image';
import { openBackup, openPoint, type StoredBackup } from './stored-backup';

function show({ description, images, warnings = [] }: StoredBackup): void {
  if (description !== undefined) say(1, `A backup of ${originOf(description)}:`);
  for (const { name, size, contents, described } of images) {
    const sectors = described && `${described.sectorSize}-byte sectors`;
    say(1, `  ${name}: ${[size && roughSize(size), sectors, contents.text].filter(Boolean).join(', ')}`);
    for (const warning of described?.warnings ?? []) say(1, `  Warning: ${warning}`);
  }
  for (const warning of warnings) say(1, `Warning: ${warning}`);
}

async function checkAllPoints(chain: Chain): Promise<void> {
  requireQemu();
  chain.lockForReading();
  const points: string[] = [];
  const failed = await checkChain(chain, (point, problem) => {
    points.push(point);
    if (problem === undefined) show(openPoint(chain, point));
    else say(2, `FAILED: ${point}: ${problem}`);
  });
  for (const warning of chain.warnings()) say(1, `Warning: ${warning}`);
  const good = points.findLast((point) => !failed.includes(point));
  if (failed.length > 0)
    throw new SetupError(
      `${failed.length} of the ${points.length} points in ${chain.folder} FAILED the check. ` +
        (good === undefined
          ? 'None can be restored'
          : `The latest good one is ${path.join(chain.folder, good)}.json`) +
        (good === points.at(-1) ? '' : '. Take a backup now: it will be a full one'),
    );
  chain.latest();
  say(
    1,
    `Checked ${points.length === 1 ? 'the point' : `all ${points.length} points`} in ${chain.folder}: the checksums are right.`,
  );
}

export async function checkBackup(given: string): Promise<void> {
  const chain = chainAt(given);
  if (chain !== undefined) return checkAllPoints(chain);
  const backup = await openBackup(given);
  show(backup);
  if (backup.setAside !== undefined) throw new SetupError(`${backup.setAside}, so the checksum is wrong`);
  await checkImages(
    backup,
    backup.images.map((image) => ({ image })),
  );
  const unknown = backup.images.find(
    ({ described, contents }) => (described ?? contents.needs) === undefined,
  );
  if (unknown !== undefined) throw new SetupError(limitOfCheck(unknown));
  const limits = backup.images.flatMap((image) => limitOfCheck(image) ?? []);
  say(
    1,
    limits.length === 0
      ? 'Checked: the checksums are right.'
      : `${limits.join('\n')}\nChecked only the length: nothing is cut off, but damage inside would go unnoticed.`,
  );
}

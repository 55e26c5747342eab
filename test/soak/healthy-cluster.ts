/** What the soak tests share: their settings, and the checks between two rounds. */
import fs from 'node:fs';
import { complaints } from '../../src/lab/conditions';
import { disksOf } from '../../src/lab/lab-host';
import { labStatus } from '../../src/lab/lab-status';
import { promisedLayouts } from '../../src/simulation/explorer/layouts';
import { pause, until } from '../until';
import { attach } from './overlapping-faults';
import { type Surroundings } from './promoter';
import { BLOCK_BYTES, versionIn, WINDOW } from './written-blocks';

/** One activity-log extent of a disk of four: a resync of more than two is a full one. */
export const BLOCKS = 1024;
export const SOAK_SECONDS = Number(process.env.UDRBD_SOAK_SECONDS ?? 240);
export const SEED = Number(process.env.UDRBD_SOAK_SEED ?? Date.now() % 100_000);

/** Those of a layout of the explorer, for a lab. */
export const optionsOf = (layout: string): string[] => [
  ...(promisedLayouts.get(layout) ?? [])
    .filter((line) => !/^(hosts|diskless|manager) /.test(line))
    .map((line) => line.replace(' ', '=')),
  'ping-int=1',
  'ping-timeout=15',
  'connect-int=2',
  'auto-promote=no',
];

export const log = (line: string): void =>
  void process.stderr.write(`${new Date().toISOString().slice(11, 23)} ${line}\n`);

/** A refused attach is tried again, as LINSTOR does; nothing else is done for the cluster. */
export async function becomeHealthy(around: Surroundings): Promise<void> {
  const { lab, blocks } = around;
  let wrong: readonly string[] = [];
  await until(
    () => wrong.join('; '),
    async () => {
      wrong = complaints(await labStatus(lab));
      const detached = lab.hosts.filter(({ name }) => wrong.includes(`${name}: disk is Diskless`));
      for (const host of detached) await attach(around, host).then(() => pause(1000));
      return wrong.length === 0;
    },
  );
  const { writes } = blocks;
  await until('completed writes', () => blocks.writes > writes + 2 * WINDOW);
}

/** Each with its version on each disk. */
function differingBlocks(disks: readonly Buffer[]): string[] {
  return Array.from({ length: BLOCKS }, (_, block) => block).flatMap((block) => {
    const copies = disks.map((disk) => disk.subarray(block * BLOCK_BYTES, (block + 1) * BLOCK_BYTES));
    const areEqual = copies.every((copy) => copies[0]?.equals(copy));
    return areEqual ? [] : [`${block} (${copies.map(versionIn).join('/')})`];
  });
}

/** With the application stopped, and all disks UpToDate. */
export async function checkDisks({ lab, blocks }: Surroundings): Promise<void> {
  const read = (): Buffer[] =>
    lab.hosts.flatMap(disksOf).map((file) => fs.readFileSync(file).subarray(0, BLOCKS * BLOCK_BYTES));
  let differing: readonly string[] = [];
  await until(
    () => `equal disks; these blocks differ: ${differing.join(', ')}`,
    () => (differing = differingBlocks(read())).length === 0,
  );
  expect(read().map(blocks.checker()).filter(Boolean)).toEqual([]);
}

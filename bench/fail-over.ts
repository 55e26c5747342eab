/*
 * From a fault of the Primary to a client's first commit, with the files of `udrbd init` and PostgreSQL on three Debian hosts.
 *   npx esbuild bench/fail-over.ts --bundle --platform=node --log-level=error \
 *     --define:__dirname="'$PWD/test/clients'" | node - [ROUNDS] [MANAGER]... [power] [link] [disk]
 * Needs root. UDRBD_REACTOR names the program drbd-reactor, and UDRBD_DEBIAN a root that is made already (test/clients).
 * The hosts share this machine's processors, and their disks are in memory. A hanging disk takes a minute, so it has one round.
 */
import os from 'node:os';
import { type Manager, MANAGERS } from '../src/setup/cluster';
import { type FailOver, FAULTS, ManagedDatabase } from '../test/clients/managed-database';
import { whatIsMissingFor } from '../test/clients/site';
import { pause } from '../test/until';

const words = process.argv.slice(2);
const rounds = Number(words.find((word) => /^\d+$/.test(word)) ?? 5);

function chosen<T extends string>(all: readonly T[]): readonly T[] {
  const named = all.filter((one) => one.split(' ').some((word) => words.includes(word)));
  return named.length === 0 ? all : named;
}

const PARTS: readonly ((one: FailOver) => number)[] = [
  (one) => one.noticed,
  (one) => one.promoted - one.noticed,
  (one) => one.mounted - one.promoted,
  (one) => one.committed - one.mounted,
  (one) => one.committed,
];
const seconds = (ms = NaN): string => (ms / 1000).toFixed(1);

function cell(values: readonly number[]): string {
  const sorted = values.toSorted((a, b) => a - b);
  const range = sorted.length > 1 ? ` (${seconds(sorted[0])} to ${seconds(sorted.at(-1))})` : '';
  return seconds(sorted[sorted.length >> 1]) + range;
}

async function measure(manager: Manager): Promise<void> {
  const database = new ManagedDatabase(manager);
  const interrupted = (): void => void database.destroy().finally(() => process.exit(130));
  process.once('SIGINT', interrupted);
  try {
    await database.setUp();
    for (const fault of chosen(FAULTS)) {
      const results: FailOver[] = [];
      while (results.length < (fault === 'hanging disk' ? 1 : rounds)) {
        const primary = await database.settled();
        await database.startLoad(primary);
        await pause(3000);
        const result = await database.strike(primary, fault);
        console.error(
          `${manager}, ${fault} of ${primary}: ${JSON.stringify(result)}, load ${os.loadavg()[0]}`,
        );
        results.push(result);
        await database.repair(primary, fault);
      }
      console.log(
        `| ${[manager, fault, results.length, ...PARTS.map((part) => cell(results.map(part)))].join(' | ')} |`,
      );
    }
  } finally {
    process.off('SIGINT', interrupted);
    await database.destroy();
  }
}

async function main(): Promise<void> {
  console.log('| manager | fault | rounds | noticing | promoting | mounting | starting | seconds in all |');
  for (const manager of chosen(MANAGERS)) {
    const missing = whatIsMissingFor(manager);
    if (missing === undefined) await measure(manager);
    else console.log(`${manager} was not measured: ${missing}`);
  }
}

void main();

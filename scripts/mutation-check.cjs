'use strict';
// Is the checker awake? Each mutation is one deliberate bug in the engine; the simulation must find it. A mutation whose
// text is not found exactly once is an error: the engine has changed and the list has to follow.
//   node scripts/mutation-check.cjs [NAME...]
const { spawn } = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const esbuild = require('esbuild');

const root = path.dirname(__dirname);
/** Else every third is planted, and those with a history. */
const isRelease = process.env.UDRBD_RELEASE !== undefined;
const SEEDS = 2000;
/** Of one mutation: a loaded machine must not wait for ever. */
const MINUTES = 5;

const history = (name) =>
  fs
    .readFileSync(path.join(root, `test/engine/histories/${name}.history`), 'utf8')
    .replace(/#.*/g, '')
    .trim();

const mutations = [
  {
    name: 'skip-one-al-write',
    file: 'disk/activity-log.ts',
    find: 'if (updates.length === 0 || this.updatesDisabled) this.finish(granted, updates, 0);',
    replace: 'if (updates.length <= 1 || this.updatesDisabled) this.finish(granted, updates, 0);',
  },
  {
    name: 'ack-before-the-disk',
    file: 'data/writes/complete-write.ts',
    find: 'if (!isInLog || request.localPending) return;',
    replace: 'if (!isInLog) return;',
  },
  {
    name: 'forget-a-bit-of-a-lost-peer',
    file: 'out-of-sync/resynced-blocks.ts',
    find: 'bitmap.setRange(slot, sector, sectors);',
    replace: 'bitmap.setRange(slot, sector, Math.max(1, sectors - 8));',
  },
  {
    name: 'barrier-without-flush',
    file: 'data/writes/receive-epochs.ts',
    find: 'if (epoch.size > 0 && flushesEpochs(resource))',
    replace: 'if (epoch.size > 1e9 && flushesEpochs(resource))',
  },
  {
    name: 'flush-without-the-peers',
    file: 'data/writes/app-flush.ts',
    find: 'hasUnflushedUpTo(connection, this.askedAt)',
    replace: 'hasUnflushedUpTo(connection, -this.askedAt)',
  },
  {
    name: 'no-new-generation-for-a-lost-peer',
    file: 'facts/node-data.ts',
    find: "return isOlder(bitmapUuid, superblock.currentUuid) ? 'older' : 'maybe-current';",
    replace: "return 'older';",
  },
  {
    name: 'mark-cleared-before-the-bitmap',
    file: 'disk/superblock-writer.ts',
    find: 'followsBitmap || clearsPrimaryFlag;',
    replace: 'followsBitmap;',
  },
  {
    name: 'stale-read-of-a-target',
    file: 'data/reads/read-request.ts',
    find: 'return stale ? undefined : backing;',
    replace: 'return stale && device.minor < 0 ? undefined : backing;',
    history: 'hosts 2; primary a; pause-sync a b; detach a; write a 1; attach a; read a 1; resume-sync a b',
  },
  {
    name: 'bitmap-of-a-crash-ignored',
    file: 'disk/backing-device.ts',
    find: 'if (recovery === undefined) finish(0);',
    replace: 'bitmap.clearAll(0); if (recovery === undefined) finish(0);',
  },
  {
    name: 'announce-what-is-not-known',
    file: 'out-of-sync/peers-in-sync.ts',
    find: 'peerDevice.data.tookOtherData || isAhead(peerDevice) || keepsBitsForUs(peerDevice);',
    replace: 'false;',
    history: history('out-of-sync/target-follows-all-ones'),
  },
  {
    name: 'detach-without-waiting',
    file: 'disk/backing-device.ts',
    find: 'if (waiter === undefined || !this.isQuiet) return;',
    replace: 'if (waiter === undefined) return;',
  },
  {
    name: 'quorum-off-by-one',
    file: '../contract/quorum.ts',
    find: 'return Math.floor(voters / 2) + 1;',
    replace: 'return Math.floor(voters / 2);',
    workload: 'quorum',
  },
  {
    name: 'two-coordinators',
    file: 'twopc/participant.ts',
    find: 'if (local?.preparing) {',
    replace: 'if (local?.preparing && local.tid < 0) {',
    workload: 'quorum',
  },
  {
    name: 'resync-block-acknowledged-twice',
    file: 'data/resync/resync-answers.ts',
    find: 'if (alive) acknowledge(peerDevice, request, inSync);',
    replace: 'if (alive) acknowledge(peerDevice, request, inSync), acknowledge(peerDevice, request, inSync);',
  },
  {
    name: 'bitmap-of-the-peer-not-merged',
    file: 'data/resync/bitmap-exchange.ts',
    find: '=> bitmap.setBits(slot, from, to),',
    replace: '=> to < from && bitmap.setBits(slot, from, to),',
  },
  {
    name: 'open-during-a-demotion',
    file: 'data/device-export.ts',
    find: 'if (resource.demotions > 0) {',
    replace: 'if (resource.demotions > 1) {',
    workload: 'reopen',
  },
];

function mutatedText({ name, file, find, replace }) {
  const parts = fs.readFileSync(path.join(root, 'src/engine', file), 'utf8').split(find);
  if (parts.length !== 2) throw new Error(`${name}: found ${parts.length - 1} times in ${file}`);
  return parts.join(replace);
}

function mutate(mutation) {
  const { name, file } = mutation;
  let done = false;
  const target = path.join(root, 'src/engine', file);
  return {
    plugin: {
      name,
      setup({ onLoad }) {
        onLoad({ filter: /\.ts$/ }, ({ path: loaded }) => {
          if (loaded !== target) return undefined;
          done = true;
          return { contents: mutatedText(mutation), loader: 'ts' };
        });
      },
    },
    wasDone: () => done,
  };
}

const PLAYER = {
  contents: "export * from './parse-history'; export * from './play-history';",
  resolveDir: path.join(root, 'src/simulation/history'),
};

async function build(mutation, outfile, asPlayer = false) {
  const { plugin, wasDone } = mutation ? mutate(mutation) : { plugin: undefined, wasDone: () => true };
  await esbuild.build({
    absWorkingDir: root,
    ...(asPlayer ? { stdin: PLAYER } : { entryPoints: ['src/simulation/main.ts'] }),
    outfile,
    bundle: true,
    platform: 'node',
    format: 'cjs',
    target: 'node26',
    logLevel: 'error',
    define: { __UDRBD_VERSION__: '"mutated"' },
    plugins: plugin ? [plugin] : [],
  });
  if (!wasDone()) throw new Error(`${mutation.name}: ${mutation.file} is not part of the engine`);
}

/** The first seed from `from` on that fails, undefined if none does. */
function firstFailure(program, from, seeds, { workload = 'full', hosts = 2 }) {
  const args = [program, '--first', '--from', String(from), '--seeds', String(seeds)];
  const child = spawn(process.execPath, [...args, '--workload', workload, '--hosts', String(hosts)]);
  let printed = '';
  child.stdout.on('data', (bytes) => (printed += bytes));
  return new Promise((resolve) => {
    const timer = setTimeout(() => child.kill(), MINUTES * 60_000);
    child.on('close', () => {
      clearTimeout(timer);
      const found = /^seed (\d+) FAILED: (.*)$/m.exec(printed);
      resolve(found ? { seed: Number(found[1]), failure: found[2] } : undefined);
    });
  });
}

/** Seeds that fail without the mutation too are no finding. */
async function find(program, sound, mutation) {
  await build(mutation, program);
  for (let from = 1; from <= SEEDS;) {
    const found = await firstFailure(program, from, SEEDS - from + 1, mutation);
    if (found === undefined) return undefined;
    if ((await firstFailure(sound, found.seed, 1, mutation)) === undefined) return found;
    from = found.seed + 1;
  }
  return undefined;
}

/** For a bug that random runs reach too rarely: its written history must pass without it, and fail the same checker with it. */
async function findByHistory(program, mutation) {
  const play = async (engine, file) => {
    await build(engine, file, true);
    const { parseHistory, playHistory } = require(file);
    return playHistory(parseHistory(mutation.history));
  };
  const unmutated = await play(undefined, `${program}.sound.cjs`);
  if (unmutated !== undefined)
    throw new Error(`${mutation.name}: its history fails without it: ${unmutated}`);
  const failure = await play(mutation, program);
  return failure === undefined || failure.startsWith('not reached') ? undefined : { failure };
}

async function main() {
  const wanted = process.argv.slice(2);
  for (const mutation of mutations) mutatedText(mutation);
  const isUsual = ({ history }, index) => isRelease || history !== undefined || index % 3 === 1;
  const chosen = mutations.filter(wanted.length === 0 ? isUsual : ({ name }) => wanted.includes(name));
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'mutations-'));
  const queue = [...chosen];
  let missed = 0;
  const sound = path.join(directory, 'sound.cjs');
  await build(undefined, sound);
  const worker = async () => {
    for (let mutation = queue.shift(); mutation; mutation = queue.shift()) {
      const program = path.join(directory, `${mutation.name}.cjs`);
      const found = await (mutation.history
        ? findByHistory(program, mutation)
        : find(program, sound, mutation));
      const how = mutation.history ? 'its history' : `seed ${found?.seed}`;
      if (found) console.log(`${mutation.name}: found by ${how}: ${found.failure.slice(0, 110)}`);
      else {
        missed++;
        console.log(
          `${mutation.name}: NOT FOUND ${mutation.history ? 'by its history' : `in ${SEEDS} seeds or ${MINUTES} minutes`}`,
        );
      }
    }
  };
  try {
    await Promise.all(Array.from({ length: 2 }, worker));
  } finally {
    fs.rmSync(directory, { recursive: true, force: true });
  }
  console.log(`${chosen.length - missed} of ${chosen.length} mutations found`);
  if (missed > 0 || chosen.length === 0) process.exitCode = 1;
}
main().catch((error) => {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
});

'use strict';
// Is the checker awake? Each mutation is one deliberate bug in the engine; the simulation must find it. A mutation whose
// text is not found exactly once is an error: the engine has changed and the list has to follow.
//   node scripts/mutation-check.cjs [NAME...]
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { promisify } = require('node:util');
const esbuild = require('esbuild');

const execFile = promisify(require('node:child_process').execFile);
const root = path.dirname(__dirname);
/** Else every third is planted, and those with a history. */
const isRelease = process.env.UDRBD_RELEASE !== undefined;
const HISTORIES = 2000;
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
    world: 'options',
  },
  {
    name: 'two-coordinators',
    file: 'twopc/participant.ts',
    find: 'if (local?.preparing) {',
    replace: 'if (local?.preparing && local.tid < 0) {',
    world: 'options',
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
    world: 'reopening',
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
  contents:
    "export * from './parse-history'; export * from './play-history'; export * from '../explorer/layouts';",
  resolveDir: path.join(root, 'src/simulation/history'),
};

async function build(mutation, outfile, asPlayer = false) {
  const { plugin, wasDone } = mutation ? mutate(mutation) : { plugin: undefined, wasDone: () => true };
  await esbuild.build({
    absWorkingDir: root,
    ...(asPlayer ? { stdin: PLAYER } : { entryPoints: ['src/simulation/search/main.ts'] }),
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

/** What goes wrong in that history, with the mutation or without one. */
async function play(mutation, program, history, layout) {
  await build(mutation, program, true);
  const { allLayouts, parseHistory, playHistory } = require(program);
  const failure = playHistory(parseHistory([...(allLayouts.get(layout) ?? []), history].join(';')));
  return failure?.startsWith('not reached') ? undefined : failure;
}

/** The first history of the search that fails, undefined if none does. */
async function search(program, mutation) {
  await build(mutation, program);
  const limits = ['--first', '--seed', '1', '--histories', String(HISTORIES), '--shorten', '0'];
  const words = [program, ...limits, '--world', mutation.world ?? 'defaults'];
  const { stdout } = await execFile(process.execPath, words, { timeout: MINUTES * 60_000 }).catch(
    (end) => end,
  );
  const [, failure, layout, history, count] =
    /^FAILED (.*)$[^]*--layout (\S+) --play '(.*)'$[^]*: (\d+) histories/m.exec(stdout) ?? [];
  return failure && { failure, layout, history, how: `history ${count} of the search` };
}

/** For a bug that the search reaches too rarely. */
async function playOwnHistory(program, mutation) {
  const failure = await play(mutation, program, mutation.history);
  return failure && { failure, history: mutation.history, how: 'its history' };
}

/** The history has to pass without the mutation. */
async function find(program, mutation) {
  const found = await (mutation.history ? playOwnHistory : search)(program, mutation);
  const unmutated = found && (await play(undefined, `${program}.sound.cjs`, found.history, found.layout));
  if (unmutated) throw new Error(`${mutation.name}: ${found.how} fails without it too: ${unmutated}`);
  return found;
}

async function main() {
  const wanted = process.argv.slice(2);
  for (const mutation of mutations) mutatedText(mutation);
  const isUsual = ({ history }, index) => isRelease || history !== undefined || index % 3 === 1;
  const chosen = mutations.filter(wanted.length === 0 ? isUsual : ({ name }) => wanted.includes(name));
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'mutations-'));
  const queue = [...chosen];
  let missed = 0;
  const worker = async () => {
    for (let mutation = queue.shift(); mutation; mutation = queue.shift()) {
      const program = path.join(directory, `${mutation.name}.cjs`);
      const found = await find(program, mutation);
      if (found) console.log(`${mutation.name}: found by ${found.how}: ${found.failure.slice(0, 110)}`);
      else {
        missed++;
        console.log(
          `${mutation.name}: NOT FOUND ${mutation.history ? 'by its history' : `in ${HISTORIES} histories or ${MINUTES} minutes`}`,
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

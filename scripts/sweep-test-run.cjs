'use strict';
// Waits for the end of its standard input, then removes the processes, mounts, loop devices and folders of one run of
// the tests (test-run.cjs), and nothing else.
const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { setTimeout: pause } = require('node:timers/promises');

const [list] = process.argv.slice(2);
const ROUNDS = 100;

function orNothing(read, nothing = '') {
  try {
    return read();
  } catch {
    return nothing;
  }
}
const textOf = (file) => orNothing(() => fs.readFileSync(file, 'utf8'));
const namesIn = (folder) => orNothing(() => fs.readdirSync(folder), []);
const run = (program, ...words) => spawnSync(program, words, { timeout: 10_000, killSignal: 'SIGKILL' });
const isBelow = (folders, file) => folders.some((folder) => file === folder || file.startsWith(`${folder}/`));

function describe(pid) {
  const [state, parent] = textOf(`/proc/${pid}/stat`)
    .replace(/^.*\) /s, '')
    .split(' ');
  const variables = textOf(`/proc/${pid}/environ`).split('\0');
  const env = Object.fromEntries(variables.map((variable) => variable.split(/=(.*)/s)));
  return { pid, parent, env, isAlive: state !== '' && state !== 'Z' };
}

/** Tests also start programs with an environment of their own making. */
function ownProcesses(folders) {
  const all = namesIn('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(describe);
  const worksThere = (env) =>
    ['UDRBD_RUN_DIR', 'XDG_RUNTIME_DIR', 'TMPDIR'].some((name) => isBelow(folders, env[name] ?? ''));
  const own = all.filter(({ env }) => env.TEST_RUN_OF_UDRBD === list || worksThere(env));
  for (const { pid } of own) own.push(...all.filter((child) => child.parent === pid && !own.includes(child)));
  // The sweeper of a run within this one has its own work to finish.
  return own.filter(
    ({ pid, isAlive }) => isAlive && !textOf(`/proc/${pid}/cmdline`).includes(process.argv[1]),
  );
}

function ownMounts(folders) {
  const unescaped = (text) => text.replace(/\\(\d{3})/g, (_, code) => String.fromCharCode(parseInt(code, 8)));
  return textOf('/proc/self/mounts')
    .split('\n')
    .map((line) => line.split(' ').map(unescaped))
    .filter(([, point = '']) => isBelow(folders, point))
    .map(([source, point]) => ({ source, point }))
    .reverse();
}

/** No other user of a loop device gets the same sequence number, so a device that was freed and taken again is left alone. */
const identityOf = (loop) => textOf(`/sys/block/${loop}/diskseq`);
const isAttached = (loop) => fs.existsSync(`/sys/block/${loop}/loop`);

/** A host in a container has a /dev of its own, and only that tells which loop devices it uses. */
function loopsOfContainer({ pid }) {
  const dev = `/proc/${pid}/root/dev`;
  if (orNothing(() => fs.statSync(dev).dev) === fs.statSync('/dev').dev) return [];
  const nodes = namesIn(dev).filter((name) => /^drbd\d+$/.test(name));
  const numbers = nodes.map((name) => orNothing(() => fs.statSync(`${dev}/${name}`).rdev, 0));
  return numbers.map((rdev) =>
    path.basename(
      orNothing(() =>
        fs.readlinkSync(
          `/sys/dev/block/${(rdev >>> 8) & 0xfff}:${(rdev & 0xff) | ((rdev >>> 12) & 0xfff00)}`,
        ),
      ),
    ),
  );
}

function ownLoops(folders, processes) {
  const inContainers = processes.flatMap(loopsOfContainer);
  return namesIn('/sys/block')
    .filter((name) => /^loop\d+$/.test(name))
    .filter(
      (loop) =>
        inContainers.includes(loop) ||
        isBelow(folders, textOf(`/sys/block/${loop}/loop/backing_file`).trim()),
    )
    .map((loop) => ({ loop, identity: identityOf(loop) }));
}

async function sweep() {
  const folders = textOf(list)
    .split('\n')
    .filter((folder) => folder !== '');
  // The names of their files are lost with the mounts.
  let loops = [];
  for (let round = 0; round < ROUNDS; round++) {
    const [processes, mounts] = [ownProcesses(folders), ownMounts(folders)];
    const stays = ({ loop, identity }) => isAttached(loop) && identityOf(loop) === identity;
    loops = [...loops.filter(stays), ...ownLoops(folders, processes)];
    loops = [...new Map(loops.map((found) => [found.loop, found])).values()];
    if (processes.length + mounts.length + loops.length === 0) break;
    for (const { pid } of processes) orNothing(() => process.kill(Number(pid), 'SIGKILL'));
    for (const { source, point } of mounts) if (source.startsWith('/dev/loop')) run('fsfreeze', '-u', point);
    for (const { point } of mounts) run('umount', '--lazy', '--no-canonicalize', point);
    for (const { loop } of loops.filter(stays)) {
      // A Secondary's read-only flag would stay for the next user of the loop device.
      run('blockdev', '--setrw', `/dev/${loop}`);
      run('losetup', '-d', `/dev/${loop}`);
    }
    await pause(100);
  }
  const isOwnNetwork = (name) => folders.some((folder) => name.startsWith(path.basename(folder)));
  for (const name of namesIn('/run/netns').filter(isOwnNetwork)) run('ip', 'netns', 'delete', name);
  const unwanted = fs.existsSync(`${list}.keep`) ? [] : folders;
  const removable = unwanted.filter((folder) => fs.existsSync(folder) && ownMounts([folder]).length === 0);
  for (const folder of [...removable, path.dirname(list)]) run('rm', '-rf', '--one-file-system', folder);
}

process.stdin.on('end', () => void sweep()).resume();

'use strict';
// What the benchmarks measure with: a command's times, a process's time and memory, and fio.
const fs = require('node:fs');
const { execFileSync, spawnSync } = require('node:child_process');
const { performance } = require('node:perf_hooks');

/** Milliseconds, with all that the command forks. `name` is its argv[0]. */
function timed(words, env = process.env, name = words[0]) {
  const script = 'TIMEFORMAT="%3U %3S"; time { (exec -a "$0" "$@" >/dev/null); }';
  // Bash reads its user's start-up files where standard input is a socket, as Node's is.
  const options = { env, encoding: 'utf8', maxBuffer: 1 << 28, stdio: ['ignore', 'ignore', 'pipe'] };
  const began = performance.now();
  const { status, stderr } = spawnSync('/bin/bash', ['-c', script, name, ...words], options);
  const wall = performance.now() - began;
  const [user, system] = /([\d.]+) ([\d.]+)\n$/.exec(stderr).slice(1).map(Number);
  return { status, stderr, wall, cpu: 1000 * (user + system) };
}

/** Milliseconds so far, in ticks of 10, ended threads included. */
function timesOf(pid) {
  const fields = fs.readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ')[1].split(' ');
  const [user, system] = fields.slice(11, 13).map((ticks) => 10 * ticks);
  return { user, system, cpu: user + system };
}

/** A number of /proc/PID/status, such as the KiB of VmRSS. */
const statusOf = (pid, name) =>
  Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(fs.readFileSync(`/proc/${pid}/status`, 'latin1'))[1]);

/** The process ids of a host's workers, and of their supervisors. */
function processesOf(runDirectory) {
  const read = (pid, name) => {
    try {
      return fs.readFileSync(`/proc/${pid}/${name}`, 'latin1');
    } catch {
      return '';
    }
  };
  const isOnHost = (pid) => read(pid, 'environ').split('\0').includes(`UDRBD_RUN_DIR=${runDirectory}`);
  const all = fs.readdirSync('/proc').map(Number).filter(Boolean).filter(isOnHost);
  const named = (title) => all.filter((pid) => read(pid, 'comm').startsWith(title));
  return { workers: named('drbdd '), supervisors: named('udrbd-superviso') };
}

/** The results of its jobs. */
function fioJobs(...words) {
  const text = String(
    execFileSync('fio', ['--output-format=json', ...words], { stdio: 'pipe', maxBuffer: 1 << 26 }),
  );
  return JSON.parse(text.slice(text.indexOf('{'))).jobs;
}

module.exports = { fioJobs, processesOf, statusOf, timed, timesOf };

'use strict';
// What the benchmarks share: a lab that is driven by its commands, their options, and rows of results.
const fs = require('node:fs');
const path = require('node:path');
const { execFileSync } = require('node:child_process');

// It costs each start of Node 30 ms.
delete process.env.NODE_EXTRA_CA_CERTS;

const udrbd = path.join(__dirname, '../bin/udrbd');
const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];
const row = (...cells) => console.log(`| ${cells.join(' | ')} |`);

function argument(name, otherwise) {
  const at = process.argv.indexOf(`--${name}`);
  return at < 0 ? otherwise : process.argv[at + 1];
}

/** The median and the range of the rounds' ratios. */
function ratio(above, below) {
  const each = above.map((value, round) => value / below[round]);
  return `${median(each).toFixed(2)} (${Math.min(...each).toFixed(2)} to ${Math.max(...each).toFixed(2)})`;
}

const pidIn = (runDirectory) => Number(fs.readFileSync(path.join(runDirectory, 'drbdd.pid'), 'latin1'));

function endDaemon(runDirectory) {
  if (!fs.existsSync(path.join(runDirectory, 'drbdd.pid'))) return;
  const pid = pidIn(runDirectory);
  process.kill(pid, 'SIGTERM');
  execFileSync('sh', ['-c', `while [ -e /proc/${pid}/exe ]; do sleep 0.05; done`]);
}

/** The daemon starts the resident process when it has been asked a few times. */
function awaitResident(runDirectory, ask) {
  for (let i = 0; i < 5; i++) ask();
  for (let i = 0; i < 300 && !fs.existsSync(path.join(runDirectory, 'resident/call')); i++)
    execFileSync('sleep', ['0.1']);
}

class Lab {
  /** `program`: the udrbd of this build, or of another. */
  constructor(directory, variables = {}, program = udrbd) {
    Object.assign(this, { directory, program, env: { ...process.env, ...variables } });
  }
  command = (command, ...words) => {
    const line = [this.program, 'lab', command, '--dir', this.directory, ...words];
    const options = { env: this.env, encoding: 'utf8', stdio: 'pipe', maxBuffer: 1 << 30 };
    return execFileSync(process.execPath, line, options);
  };
  on = (host, ...words) => this.command('exec', host, '--', ...words);
  runFile = (host, name) => path.join(this.directory, host, 'run', name);
  pid = (host) => pidIn(this.runFile(host, ''));
  /** The options of a fio job on alpha's export. */
  nbd = (minor = 0) => [
    '--ioengine=nbd',
    `--uri=nbd+unix:///?socket=${this.runFile('alpha', `drbd${minor}.sock`)}`,
  ];

  /** A daemon that finds the folder `failures` can be told to fail, and so keeps what its disks held before. This one does not. */
  startPlain = (host) => {
    const failures = this.runFile(host, 'failures');
    const canFail = fs.existsSync(failures);
    if (canFail) fs.rmSync(failures, { recursive: true });
    this.on(host, 'drbdadm', 'up', 'all');
    if (canFail) fs.mkdirSync(failures);
  };
  usePlainDaemons(hosts = ['alpha', 'beta']) {
    for (const host of hosts) {
      this.on(host, 'drbdadm', 'down', 'all');
      endDaemon(this.runFile(host, ''));
      this.startPlain(host);
    }
    for (const host of hosts) this.on(host, 'drbdadm', 'wait-connect', 'all');
  }
}

module.exports = { argument, awaitResident, endDaemon, Lab, median, pidIn, ratio, row, udrbd };

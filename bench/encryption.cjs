'use strict';
/*
 * What encryption costs: microseconds of processor time for each write, on the Primary and on the Secondary.
 *   node bench/encryption.cjs [--rounds 5] [--seconds 2]
 * Two labs of two nodes in memory take turns, one in clear text and one with a shared-secret. Their daemons do not poll, since polling
 * fills any pause with processor time. The last row is Node's own TLS, directly on a TCP socket. Needs fio.
 */
const { execFileSync, fork } = require('node:child_process');
const { once } = require('node:events');
const fs = require('node:fs');
const tls = require('node:tls');
const { argument, Lab, median, ratio, row } = require('./lab.cjs');

const MiB = 1024 * 1024;
const [rounds, seconds] = [Number(argument('rounds', 5)), Number(argument('seconds', 2))];
const WRITES = {
  '4 KiB and a flush': ['--rw=randwrite', '--bs=4k', '--iodepth=1', '--fsync=1'],
  '4 KiB, depth 32': ['--rw=randwrite', '--bs=4k', '--iodepth=32'],
  '1 MiB': ['--rw=write', '--bs=1m', '--iodepth=4'],
};

/** Microseconds so far, of all threads. */
const processorTime = (pid) =>
  fs
    .readdirSync(`/proc/${pid}/task`)
    .reduce(
      (sum, task) => sum + parseInt(fs.readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'latin1')) / 1000,
      0,
    );

/** `work` returns how many writes it has made. */
async function timeEach(pids, work) {
  const before = pids.map(processorTime);
  const writes = await work();
  return pids.map((pid, index) => (processorTime(pid) - before[index]) / writes);
}

function write(lab, options) {
  const job = ['--name=x', ...lab.nbd(), ...options, '--size=128m', '--time_based', `--runtime=${seconds}`];
  return timeEach([lab.pid('alpha'), lab.pid('beta')], () => {
    const output = execFileSync('fio', [...job, '--output-format=json'], { encoding: 'utf8' });
    return JSON.parse(output.slice(output.indexOf('{'))).jobs[0].write.total_ios;
  });
}

const KEY = { psk: Buffer.alloc(32, 1), identity: 'bench' };
const NODE_TLS = { ciphers: 'TLS_AES_128_GCM_SHA256', minVersion: 'TLSv1.3' };
function receiveByNode() {
  const server = tls.createServer({ ...NODE_TLS, pskCallback: () => KEY.psk }, (socket) => socket.resume());
  server.listen(0, '127.0.0.1', () => process.send(server.address().port));
  process.on('disconnect', () => process.exit());
}
async function sendByNode(port) {
  const options = { ...NODE_TLS, pskCallback: () => KEY, checkServerIdentity: () => undefined };
  const socket = tls.connect(port, '127.0.0.1', options);
  await once(socket, 'secureConnect');
  const data = Buffer.alloc(MiB, 7);
  let writes = 0;
  for (const end = Date.now() + seconds * 1000; Date.now() < end; writes++)
    if (!socket.write(data)) await once(socket, 'drain');
  await once(socket.end().resume(), 'close');
  return writes;
}

const sides = (results) => [0, 1].map((side) => results.map((result) => result[side]));
const medians = (results) =>
  sides(results)
    .map((values) => median(values).toFixed(1))
    .join(', ');
const ratios = (above, below) =>
  sides(above)
    .map((values, side) => ratio(values, sides(below)[side]))
    .join(', ');

async function compare(clear, encrypted, receiver, port) {
  row('write', 'clear text', 'encrypted', 'ratio');
  row('---', '---:', '---:', '---');
  for (const [name, options] of Object.entries(WRITES)) {
    const results = { clear: [], encrypted: [], node: [] };
    // The first round warms up.
    for (let round = 0; round <= rounds; round++) {
      results.clear.push(await write(clear, options));
      results.encrypted.push(await write(encrypted, options));
      if (name === '1 MiB')
        results.node.push(await timeEach([process.pid, receiver], () => sendByNode(port)));
    }
    for (const list of Object.values(results)) list.shift();
    row(name, medians(results.clear), medians(results.encrypted), ratios(results.encrypted, results.clear));
    if (name === '1 MiB')
      row(
        "1 MiB, against Node's own TLS",
        medians(results.node),
        medians(results.encrypted),
        ratios(results.encrypted, results.node),
      );
  }
}

async function main() {
  const folder = fs.mkdtempSync('/dev/shm/udrbd-encryption-');
  const secret = ['--option', 'cram-hmac-alg=sha256', '--option', 'shared-secret=a-secret-for-the-benchmark'];
  const labs = ['clear', 'encrypted'].map(
    (name) => new Lab(`${folder}/${name}`, { UDRBD_POLL_MICROSECONDS: '0' }),
  );
  const receiver = fork(__filename, ['--receive']);
  const listening = once(receiver, 'message');
  try {
    for (const [index, lab] of labs.entries()) {
      lab.command('up', '--size', '160M', ...(index === 1 ? secret : []));
      lab.usePlainDaemons();
      lab.on('alpha', 'drbdadm', 'primary', 'r0');
      if (lab.on('alpha', 'drbdadm', 'status').includes('tls:yes') !== (index === 1))
        throw new Error(`${lab.directory} is not what its name says`);
    }
    await compare(...labs, receiver.pid, (await listening)[0]);
  } finally {
    receiver.disconnect();
    for (const lab of labs) if (fs.existsSync(lab.directory)) lab.command('down');
    fs.rmSync(folder, { recursive: true });
  }
}

if (process.argv.includes('--receive')) receiveByNode();
else void main();

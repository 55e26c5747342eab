'use strict';
// Two copies of Vitastor for bench/nbd.cjs: etcd and two OSDs on the loopback device, which honour flushes and do not encrypt.
const fs = require('node:fs');
const path = require('node:path');
const { execFileSync } = require('node:child_process');

const ETCD = 'http://127.0.0.1:22379';
const GROUPS = Array.from({ length: 16 }, (_, index) => index + 1);
const OSDS = [1, 2];

const said = (program, ...words) => execFileSync(program, words, { encoding: 'utf8', stdio: 'pipe' });
const etcd = (...words) => said('etcdctl', '--endpoints', ETCD, ...words);

/** No monitor runs, so the placement groups are written by hand. */
function describePool() {
  const put = (key, value) => etcd('put', `/vitastor/${key}`, JSON.stringify(value));
  const copies = { failure_domain: 'osd', scheme: 'replicated', pg_size: 2, pg_minsize: 2 };
  const groups = GROUPS.map((group) => [group, { osd_set: OSDS, primary: OSDS[group % 2] }]);
  put('config/global', { immediate_commit: 'none' });
  put('config/pools', { 1: { name: 'bench', pg_count: GROUPS.length, ...copies } });
  put('pg/config', { items: { 1: Object.fromEntries(groups) } });
}

/** `programs`: a folder with vitastor-osd, vitastor-disk and libfio_vitastor.so. `background` starts a program and returns its pid. */
function startVitastor({ programs, folder, gibibytes, background, undo, pause }) {
  const state = fs.mkdtempSync('/dev/shm/udrbd-bench-');
  undo.push(() => fs.rmSync(state, { recursive: true, force: true }));
  const urls = ['--listen-client-urls', ETCD, '--advertise-client-urls', ETCD];
  background('etcd', '--data-dir', state, ...urls, '--listen-peer-urls', 'http://127.0.0.1:22380');
  describePool();
  const conf = path.join(folder, 'vitastor.conf');
  fs.writeFileSync(
    conf,
    JSON.stringify({ etcd_address: ETCD, osd_network: '127.0.0.1/32', use_rdma: false }),
  );
  const pids = OSDS.map((number) => {
    const disk = path.join(folder, `osd${number}`);
    said('dd', 'if=/dev/zero', `of=${disk}`, 'bs=1M', `count=${gibibytes * 1024 + 512}`, 'oflag=direct');
    const layout = said(`${programs}/vitastor-disk`, 'simple-offsets', '--format', 'options', disk).trim();
    const options = ['--osd_num', String(number), '--config_path', conf, '--immediate_commit', 'none'];
    return background(`${programs}/vitastor-osd`, ...options, ...layout.split(/\s+/));
  });
  const active = () => etcd('get', '--prefix', '/vitastor/pg/state/').split('"active"').length - 1;
  for (let looks = 0; active() < GROUPS.length; looks++, pause(500))
    if (looks === 120) throw new Error('Vitastor has not come up within a minute');
  const library = `--ioengine=${programs}/libfio_vitastor.so`;
  return { target: [library, '--thread', '--direct=1', `--conf=${conf}`, '--pool=1', '--inode=1'], pids };
}

module.exports = { startVitastor };

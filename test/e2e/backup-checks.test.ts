/** What `udrbd backup` and `restore` check before they exit with 0. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { type Description } from '../../src/backup/description';
import { withPrograms } from '../programs';
import { until } from '../until';
import { exportedBy } from './alerts';
import { BLOCK, fails, fill, folder, image, lab, MiB, Script, succeeds } from './backup-lab';

beforeAll(() => void (process.env.UDRBD_METRICS = 'socket'));
afterAll(() => void delete process.env.UDRBD_METRICS);

const flip = (file: string, at: number): string => `printf x | dd of=${file} bs=1 seek=${at} conv=notrunc`;

test('a file describes itself, and is checked before a byte is written', async () => {
  await fill(1, 3);
  await succeeds(
    'beta',
    'udrbd backup r0/0 file && udrbd backup --check file',
    /backup of r0 on beta[^]*checksums are right/,
  );
  const description = JSON.parse(image('file.json').toString()) as Description;
  expect(description.volumes).toMatchObject([{ volume: 0, size: image('file').length, sectorSize: 512 }]);
  expect(description.configuration).toMatch(/^resource r0 \{/m);
  const metric = new RegExp(
    `^udrbd_backup_last_success_timestamp_seconds\\{.*\\} ${Date.parse(description.time) / 1000}$`,
    'm',
  );
  await until('the metrics have it', async () => metric.test(await exportedBy(lab.host('beta'))));

  await fill(2, 3);
  await fails('alpha', `${flip('file', 2 * MiB)}; udrbd restore --yes r0/0 file`, /file is damaged/);
  await fails('alpha', 'truncate -s 8M file; udrbd restore --yes r0/0 file', /file is cut off/);
  expect(lab.onDisk('alpha', 1)).toEqual([2]);
  await succeeds('alpha', 'udrbd restore --yes --unchecked r0/0 file', /is restored. Note: file is cut off/);
  await fails('alpha', 'udrbd restore --yes r0/0 <(cat file)', /raw stream without a checksum/);
  await succeeds(
    'alpha',
    'udrbd restore --yes --without-checksum r0/0 - < file',
    /is restored. Note: could not check.* it is CUT OFF/,
  );
  await fails('alpha', 'udrbd backup --check - < file', /could not check/);
});

test('an archive carries all volumes through a pipe, and is checked at its end', async () => {
  await fill(3, 3);
  await lab.fill('alpha', 700, 4, 1);
  await succeeds('beta', 'udrbd backup r0 --archive --pipe -- dd if=/dev/stdin of=archive bs=1M');
  await succeeds('beta', 'mkdir unpacked && tar -C unpacked -xf archive && udrbd backup --check unpacked');
  await fill(5, 3);
  await fails(
    'alpha',
    'head -c -2048 archive | udrbd restore --yes r0 -',
    /is cut off[^(]*partly overwritten/,
  );
  expect(lab.onDisk('alpha', 1)).toEqual([0]);
  await succeeds('alpha', 'cat archive | udrbd restore --yes r0/1 -', /checksums are right/);
  await succeeds('alpha', 'cat archive | udrbd restore --yes r0 -', /checksums are right/);
  expect(lab.onDisk('beta', 1)).toEqual([3]);
  await fails(
    'alpha',
    `${flip('archive', 2 * MiB)}; cat archive | udrbd restore --yes r0 -`,
    /0.img in standard input is damaged/,
  );
  await fails('alpha', 'cat archive | udrbd restore --dry-run r0 -', /0.img in standard input is damaged/);
  await fails('alpha', 'cp unpacked/{1,2}.img && udrbd restore --yes r0 unpacked', /2.img would be left out/);
});

test.each([
  ['between two sectors', 3 * MiB],
  ['in a sector', 3_000_001],
])('--unchecked restores what is left of an archive or an image that is cut off %s', async (_, length) => {
  await fill(3, 4);
  await succeeds('beta', 'udrbd backup r0/0 - --archive > archive && udrbd backup r0/0 file');
  await succeeds('beta', `truncate -s ${length} archive file`);
  for (const given of ['archive', '- < <(cat archive)', 'file']) {
    await fill(5, 4);
    await succeeds(
      'alpha',
      `udrbd restore --yes --unchecked r0/0 ${given}`,
      /is restored. Note: .*is cut off/,
    );
    const blocks = lab.onDisk('alpha', 1024);
    expect([blocks[0], blocks[720], blocks[1023]]).toEqual([3, 3, 5]);
  }
});

test('--unchecked writes nothing if a volume is missing behind the first damage', async () => {
  await fill(3, 3);
  // A restore that has failed above has left this volume unfinished.
  await lab.fill('alpha', 0, 4, 1);
  await succeeds('beta', 'udrbd backup r0 - --archive > archive && udrbd backup r0 folder');
  await succeeds('beta', 'truncate -s 3M archive folder/0.img && rm folder/1.img');
  await fill(5, 3);
  for (const option of ['--dry-run', '--yes']) {
    await fails('alpha', `udrbd restore ${option} --unchecked r0 archive`, /not a whole archive$/m);
    await fails('alpha', `udrbd restore ${option} --unchecked r0 folder`, /1.img is missing$/m);
  }
  expect(lab.onDisk('alpha', 1)).toEqual([5]);
});

test.each([
  ['data', 1.5],
  ['zeros', 3.5],
])('a restore fails if another program has written over its %s meanwhile', async (_, mebibytes) => {
  const contents = [Buffer.alloc(3 * MiB, 8), Buffer.alloc(MiB), Buffer.alloc(2 * MiB, 8)];
  fs.writeFileSync(path.join(folder, 'file'), Buffer.concat(contents));
  await fill(5, 6);
  const script =
    '{ head -c 5M file; read _; tail -c 1M file; } | udrbd restore --yes --without-checksum r0/0 -';
  const restore = new Script('alpha', script);
  await until('five pieces are written', () => {
    const blocks = lab.onDisk('alpha', (5 * MiB) / BLOCK);
    return !blocks.includes(5);
  });
  await lab.fill('alpha', (mebibytes * MiB) / BLOCK, 7);
  restore.child.stdin?.end('\n');
  await restore.ends(1, /restore FAILED: r0\/0 does not give back what was written/);
  expect(lab.onDisk('alpha', 1)).toEqual([0]);

  await fails('beta', 'udrbd backup r0/0 half', /half was written, but is of no use.*Repeat the restore/);
  await fails('beta', 'udrbd backup --check half', /half is of no use/);
  await fails('alpha', 'udrbd restore --yes r0/0 half', /half is of no use.*--unchecked/);
});

test('a place that cannot be used is named in one line', async () => {
  fs.writeFileSync(path.join(folder, 'plain'), '');
  await fails('beta', 'udrbd backup r0/0 plain/x', /^udrbd: plain\/x cannot be written: .*\n?$/);
  await fails('beta', 'udrbd backup r0/0 plain/x --incremental', /^udrbd: .*plain\/x.*\n?$/);
  await fails('beta', 'udrbd backup --check plain/x', /^udrbd: .*plain\/x.*\n?$/);
  await fails('alpha', 'udrbd scrub r0 --repair --save absent', /absent does not exist/);
  await fails('alpha', 'udrbd scrub r0 --repair --save plain', /plain is not a folder/);
});

test('a command that leaves the last bytes in the pipe has made no backup', async () => {
  // It ends only when the backup has written all, and has opened the pipe to see what is left.
  const reader = `head -c $((size - 512)) > /dev/null; pipe=$(stat -Lc %i /dev/stdin)
    until ls -l /proc/$PPID/fd 2>&1 | grep -q "^lr.*pipe:.$pipe"; do sleep 0.01; done`;
  const script = `export size=$(udrbd backup r0/0 - | wc -c); udrbd backup r0/0 --pipe -- sh -c '${reader}'`;
  await fails('beta', script, /sh has ended before the image did/);
});

withPrograms('mkswap')('no description is replaced, and none is passed over by a check', async () => {
  await fill(9, 1);
  await succeeds('beta', 'udrbd backup r0/0 file && mv file monday && cp file.json kept');
  await succeeds('beta', 'udrbd backup r0/0 file && cmp kept file.json.1', /is now file.json.1/);
  await succeeds('alpha', 'udrbd restore --dry-run r0/1 file', /file is of volume 0, not of volume 1/);
  await fails('beta', 'mkswap file && udrbd backup --check file', /describes another image/);
  await succeeds(
    'beta',
    `echo '{"mine":1}' > a.qcow2.json; udrbd backup r0/0 a.qcow2`,
    /will be a raw image[^]*of another program/,
  );
  await succeeds(
    'alpha',
    'udrbd restore --dry-run r0/0 a.qcow2 && grep mine a.qcow2.json',
    /could not check/,
  );
  await succeeds('beta', 'udrbd backup r0/0 new/ && ls new', /^0.img\nbackup.json$/m);
});

withPrograms('nbdcopy', 'qemu-io')('a command that leaves data unread has made no backup', async () => {
  await fill(6, 2);
  await fails('beta', 'udrbd backup r0/0 -- dd of=nothing < /dev/null', /dd has not read r0\/0\. /);
  await fails('beta', 'udrbd backup r0 -- nbdcopy {0} null:', /has not read r0\/1/);
  await fails(
    'beta',
    `udrbd backup r0/0 -- qemu-io -r -f raw -c 'read 0 1M' {}`,
    /not read r0\/0 at byte 1048576/,
  );
  await succeeds('beta', 'udrbd backup r0/0 -- qemu-img convert -O qcow2 {} converted');
});

test('damage that a scrub has found is saved only on purpose, and travels with the backup', async () => {
  await fill(7, 1);
  await succeeds('beta', `${flip('"$UDRBD_RUN_DIR/../disk"', 12288)}; udrbd scrub r0/0; [ $? = 2 ]`);
  await fails('beta', 'udrbd backup r0/0 file', /scrub has found damage.*--as-is. file was not written/);
  await succeeds(
    'beta',
    'udrbd backup --as-is r0/0 file',
    /scrub has found damage in r0\/0 on beta[^]*may be DAMAGED/,
  );
  await fails('beta', 'udrbd backup --check file', /file was taken of damaged data/);
  await fails('alpha', 'udrbd restore --yes r0/0 file', /taken of damaged data.*--unchecked/);
  await succeeds(
    'alpha',
    'udrbd restore --dry-run --unchecked r0/0 file',
    /Warning: when file was taken: A scrub/,
  );
  // Other bytes: with those of one copy on both disks, the write would look like a resync, which ends no finding.
  await fill(9, 1);
  await succeeds('beta', 'udrbd scrub r0/0');
});

test('a restore says what it waits for', async () => {
  fs.writeFileSync(path.join(folder, 'file'), Buffer.alloc(MiB, 8));
  await lab.drbdadm('alpha', 'suspend-io', 'r0');
  const restore = new Script('alpha', 'udrbd restore --yes r0/0 file');
  await until(
    () => restore.output,
    () => restore.output.includes('The restore waits: I/O of r0 is suspended'),
  );
  await lab.drbdadm('alpha', 'resume-io', 'r0');
  await restore.ends(0);
});

test('a volume takes one restore at a time, and a killed one is not in the way', async () => {
  fs.writeFileSync(path.join(folder, 'file'), Buffer.alloc(MiB, 8));
  // More than a pipe holds and less than a piece: the first one has begun to read, and has not opened the device.
  const script = `mkfifo pipe; udrbd restore --yes r0/0 - < pipe & exec 3> pipe; head -c 512K file >&3
    udrbd restore --yes r0/0 file; same=$?; udrbd restore --yes r0/1 file; other=$?
    kill -9 $!; wait; udrbd restore --yes r0/0 file; echo "codes $same $other $?"`;
  await succeeds('alpha', script, /another restore of r0\/0 is running on alpha[^]*codes 1 0 0/);
});

test('a restore names a peer that has lost its disk', async () => {
  fs.writeFileSync(path.join(folder, 'file'), Buffer.alloc(MiB, 9));
  await lab.drbdadm('beta', 'detach', 'r0/0');
  await until('alpha knows it', async () => (await lab.on('alpha', 'status')).includes('peer-disk:Diskless'));
  await succeeds('alpha', 'udrbd restore --yes r0/0 file', /Warning: beta \(Diskless\) will have it only/);
  await lab.drbdadm('beta', 'attach', 'r0/0');
});

withPrograms('promtool')('the alert fires when no host has had a good backup for two nights', () => {
  const series = (name: string, instance: string, hour: number) => ({
    series: `udrbd_backup_last_success_timestamp_seconds{name="${name}",volume="0",instance="${instance}"}`,
    values: `${hour * 3600}+0x700`,
  });
  const test = {
    interval: '5m',
    input_series: [series('old', 'a', 1), series('fresh', 'a', 1), series('fresh', 'b', 24)],
    promql_expr_test: [
      {
        expr: 'count by (name) (ALERTS{alertstate="firing"})',
        eval_time: '50h',
        exp_samples: [{ labels: '{name="old"}', value: 1 }],
      },
    ],
  };
  const [file, rules] = [
    path.join(folder, 'test.yml'),
    path.join(__dirname, '../../packaging/drbd-alerts.yml'),
  ];
  fs.writeFileSync(file, JSON.stringify({ rule_files: [rules], evaluation_interval: '5m', tests: [test] }));
  expect(execFileSync('promtool', ['test', 'rules', file], { encoding: 'utf8' })).toContain('SUCCESS');
});

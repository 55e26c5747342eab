/** The tools as `udrbd-node tools` copies them, without a cluster. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { decodeServerMessage } from '../../src/channel/message-codec';
import { inContainerFile } from '../../src/host-files/run-directory';
import { serveHandlers, whereConfigured } from '../../src/daemon/handlers/container-handlers';
import { HandlerPrograms } from '../../src/daemon/handlers/handler-programs';
import { cgroupFolders } from '../../src/kubernetes/node/plain-process';
import { parseMounts } from '../../src/system/mount-table';
import { unitText } from '../../src/kubernetes/node/systemd-service';
import { until } from '../until';

const SOURCES = path.resolve(__dirname, '../..');

test("the copied tools use the node's daemon, and start none when it is gone", async () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-tools-'));
  const env = { ...process.env, UDRBD_RUN_DIR: `${folder}/run` };
  const run = (program: string, ...words: string[]) => spawnSync(program, words, { env, encoding: 'utf8' });
  const pidFile = `${folder}/run/drbdd.pid`;
  const drbdsetup = `${folder}/tools/bin/drbdsetup`;
  expect(run(`${SOURCES}/bin/drbdd`, '--detach').status).toBe(0);
  try {
    expect(run(`${SOURCES}/bin/udrbd-node`, 'tools', `${folder}/tools`).status).toBe(0);
    expect(run(drbdsetup, 'new-resource', 'r0', '0').status).toBe(0);
    expect(run(`${SOURCES}/bin/drbdsetup`, 'role', 'r0').stdout).toBe('Secondary\n');
  } finally {
    process.kill(Number(fs.readFileSync(pidFile, 'utf8')));
    await until('the daemon has ended', () => !fs.existsSync(pidFile));
  }
  for (const words of [['new-resource', 'r0', '0'], ['status', '--json'], ['events2']]) {
    const { status, stderr } = run(drbdsetup, ...words);
    expect(stderr).toContain('This node has no udrbd daemon');
    expect(status).not.toBe(0);
  }
  expect(fs.existsSync(pidFile)).toBe(false);
  fs.rmSync(folder, { recursive: true, force: true });
});

test('a handler runs in the container while the supervisor is still of the former release', async () => {
  const runDirectory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-handlers-'));
  const former = { launcher: `${runDirectory}/former/bin/drbdadm`, runDirectory, environment: {} };
  const [onNode, inContainer] = [new HandlerPrograms(former), new HandlerPrograms(former)];
  jest.spyOn(onNode, 'run').mockResolvedValue([1, 1 << 8]);
  jest.spyOn(inContainer, 'run').mockResolvedValue([2, 2 << 8]);
  fs.writeFileSync(inContainerFile(runDirectory, 'r0'), '');
  const server = serveHandlers(former, inContainer);
  const exitCode = async (program: string): Promise<number> =>
    (await whereConfigured(runDirectory, former, onNode)(program, 'before-resync-target', 'r0', {}))[0];
  try {
    expect(await exitCode(`${SOURCES}/bin/drbdadm`)).toBe(2);
    expect(await exitCode(`${runDirectory}/helper-of-the-operator`)).toBe(1);
  } finally {
    server.close();
    fs.rmSync(runDirectory, { recursive: true, force: true });
  }
});

test('tools accept fields that only a later daemon sends', () => {
  const message = { type: 'disk-state', id: 1, disk: 8, later: true };
  expect(decodeServerMessage(JSON.stringify(message))).toEqual(message);
});

test("a setting stays text in the node's unit", () => {
  const template = fs.readFileSync(`${SOURCES}/packaging/systemd/drbdd.service`, 'utf8');
  const lines = unitText(template, '/opt/a b', { NAME: '5% "$&" \\' }).split('\n');
  expect(lines).toContain('Environment="NAME=5%% \\"$&\\" \\\\"');
  expect(lines).toContain('ExecReload="/opt/a b/bin/node" "/opt/a b/bin/drbdd" --reload --apply-settings');
});

test('the cgroups of process 1 are found under v2, and under v1 with joint controllers', () => {
  expect(cgroupFolders('0::/init\n', parseMounts('9 1 0:5 / /sys/fs/cgroup rw - cgroup2 none rw\n'))).toEqual(
    ['/sys/fs/cgroup/init'],
  );
  const mounts = parseMounts(
    '9 1 0:5 / /c/cpuset rw - cgroup cgroup rw,cpuset\n10 1 0:6 / /c/cpu rw - cgroup cgroup rw,cpu,cpuacct\n',
  );
  expect(cgroupFolders('3:cpu,cpuacct:/a\n2:pids:/b\n0::/\n', mounts)).toEqual(['/c/cpu/a']);
});

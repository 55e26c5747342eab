/**
 * The chart's installer under a real kubelet, containerd and runc, on a node with cgroup v2 and AppArmor. The volume is on thin LVM and
 * has no peer; neither an API server nor LINSTOR runs. Each test goes on from the one before it. Only in the release check.
 */
import { imageIfPossible } from '../kernel-peer/vm/available';
import { FOLDER, here } from '../kubernetes/cluster/cluster';
import { areInstalled } from '../programs';
import { KubeletNode, nodeImage } from './kubelet/kubelet-node';
import { PATIENCE } from './lvm-pair';

const canRun =
  process.getuid?.() === 0 && areInstalled('mmdebstrap', 'micromamba', 'mkfs.ext4', 'xz', 'patchelf');
const image = canRun ? imageIfPossible(nodeImage) : undefined;
jest.setTimeout(3 * PATIENCE);

const MIB = 2 ** 20;
const LIMIT = 128 * MIB;
const RESOURCE = `global { cmd-timeout-short 600; }
  resource r0 { on node { node-id 0; device minor 0; disk /dev/vg/r0; meta-disk internal; address 127.0.0.1:7789; } }`;
const INSTALLER = `pgrep -f '[u]drbd-node serve'`;
const DAEMON = `pgrep -f '^(drbdd|udrbd-supervisor) /run/udrbd'`;
const WORKER = 'cat /run/udrbd/drbdd.pid';
const POD_CGROUP = `/sys/fs/cgroup$(dirname $(cut -d: -f3 /proc/$(${INSTALLER})/cgroup))`;

/** It ends for good at its first I/O error. Like a database, it writes when it is told to end. */
const WRITER = {
  restartPolicy: 'Never',
  volumes: [{ name: 'data', hostPath: { path: '/srv' } }],
  containers: [
    {
      name: 'writer',
      image: 'localhost/busybox:1',
      volumeMounts: [{ name: 'data', mountPath: '/data' }],
      command: ['sh', '-ec'],
      args: [
        `cd /data; trap 'echo closed >state; exit' TERM
        for n in $(seq 9999); do echo $n >>records; sync records; sleep 1 & wait; done`,
      ],
    },
  ],
};

let node: KubeletNode;
let hasFailed: boolean;

function step(name: string, work: () => Promise<void>): void {
  test(name, async () => {
    if (hasFailed) throw new Error('an earlier step has failed');
    hasFailed = true;
    await work();
    hasFailed = false;
  });
}

async function startInstaller(release: number): Promise<void> {
  const daemonSet = await here(
    `"$1" template udrbd packaging/helm/udrbd --show-only templates/installer.yaml --set piraeus.enabled=false \
      --set image=localhost/udrbd:${release},resources.limits.memory=${LIMIT / MIB}Mi`,
    `${FOLDER}/conda/bin/helm`,
  );
  await node.putPod('udrbd', daemonSet.split(/^ {4}spec:/m)[1] ?? '');
}
async function installerSays(how: string): Promise<void> {
  await node.until(`grep 'runs on this node: ${how}' /var/log/pods/*/installer/*`);
  await node.until(
    `busybox wget -qO- 127.0.0.1:10255/pods | grep -P '"name":"installer","state"((?!"ready").)*"ready":true'`,
  );
}

async function records(): Promise<number> {
  const lines = (await node.run('cat /srv/records')).split('\n').map(Number);
  expect(lines).toEqual(lines.map((_, index) => index + 1));
  return lines.length;
}
async function writerGoesOn(): Promise<void> {
  await node.until(`grep -x ${(await records()) + 2} /srv/records`);
  expect(await node.run('dmesg')).not.toMatch(/I\/O error|EXT4-fs error/);
}

async function expectDaemonOutsidePod(cgroup: string): Promise<void> {
  expect(await node.run(`for pid in $(${DAEMON}); do cat /proc/$pid/cgroup; done | xargs`)).toBe(
    `0::${cgroup} 0::${cgroup}`,
  );
  // A page is charged to whoever reads it first, and the daemon locks those of its program. Only libraries remain.
  const locked = await node.run(`sed -n 's/^unevictable //p' ${POD_CGROUP}/memory.stat`);
  expect(Number.parseInt(locked)).toBeLessThan(8 * MIB);
}

(image === undefined ? describe.skip : describe).each([
  ['systemd', '/system.slice/drbdd.service'],
  ['plain', '/'],
] as const)('a %s node', (kind, cgroup) => {
  beforeAll(async () => {
    hasFailed = false;
    if (image !== undefined) node = await KubeletNode.boot(image, kind);
  });
  afterAll(() => node.end());

  step('a folder that allows no programs is named', async () => {
    await node.run('mount --bind -o noexec /opt /opt');
    await startInstaller(1);
    await node.until(`grep 'Trying again' /var/log/pods/*/installer/*`);
    expect(await node.run('cat /var/log/pods/*/installer/*')).toContain('must allow programs in /opt/udrbd');
  });

  step("the daemon starts outside the pod's cgroup and its memory limit", async () => {
    expect(await node.run('cat /proc/modules')).not.toContain('dm_thin_pool');
    await node.run('mount -o remount,bind,exec /opt');
    await installerSays('started');
    expect(await node.run(`cat ${POD_CGROUP}/memory.max`)).toBe(String(LIMIT));
    expect(await node.run(`readlink /proc/{1,$(${INSTALLER})}/ns/cgroup | uniq | wc -l`)).toBe('2');
    await expectDaemonOutsidePod(cgroup);
  });

  step('the modules of thin LVM are loaded, and a pod writes to a thin volume', async () => {
    expect(await node.run(`grep -cE '^dm_(thin_pool|snapshot|crypt) ' /proc/modules`)).toBe('3');
    // The daemon refuses udev's probes of a new device, and the kernel logs them as I/O errors.
    await node.run(`vgcreate vg /dev/vdb; lvcreate -y -L 128M -T vg/pool -V 32M -n r0
      echo '${RESOURCE}' >/etc/drbd.conf
      drbdadm create-md --force r0; drbdadm up r0; drbdadm primary --force r0
      mkfs.ext4 -q /dev/drbd0; dmesg --clear; mount /dev/drbd0 /srv`);
    expect(await node.run('stat -c %G /dev/drbd0')).toBe('disk');
    expect(await node.run(`cat /proc/$(${WORKER})/oom_score_adj`)).toBe('-1000');
    await node.putPod('writer', JSON.stringify(WRITER));
    await node.until('[ -s /srv/records ]');
    expect(await node.run(`cat /proc/$(pgrep -of '^sh -ec cd')/attr/current`)).toContain('(enforce)');
  });

  step('I/O goes on while the installer is frozen, runs out of memory, and is deleted', async () => {
    const [daemon, pod] = [await node.run(DAEMON), await node.run(`echo ${POD_CGROUP}`)];
    await node.run(`echo 1 >${pod}/cgroup.freeze`);
    await node.until(`grep 'frozen 1' ${pod}/cgroup.events`);
    await writerGoesOn();
    await node.run(
      `echo 0 >${pod}/cgroup.freeze; echo 4M >${pod}/memory.max; echo ${LIMIT} >${pod}/memory.max`,
    );
    expect(await node.run(`cat ${pod}/memory.events`)).toMatch(/^oom_kill [1-9]/m);
    await writerGoesOn();
    await installerSays('unchanged');
    await node.run('rm /etc/pods/udrbd');
    await node.until(`[ ! -e ${pod} ]`);
    await writerGoesOn();
    expect(await node.run(DAEMON)).toBe(daemon);
  });

  step('a new image reloads the daemon under the writer', async () => {
    await startInstaller(2);
    await installerSays('reloaded');
    await node.run(`ls $(dirname $(readlink /proc/$(${WORKER})/exe))/../dist/next-release`);
    await writerGoesOn();
    await expectDaemonOutsidePod(cgroup);
  });

  step("a thin snapshot of the pod's file system is clean", async () => {
    await node.run(`echo precious >/srv/orders
      drbdadm suspend-io r0; lvcreate -s -kn -n copy vg/r0; drbdadm resume-io r0`);
    expect(await node.run('dumpe2fs -h /dev/vg/copy')).not.toContain('needs_recovery');
    expect(await node.run(`debugfs -R 'cat /orders' /dev/vg/copy`)).toBe('precious');
    await writerGoesOn();
  });

  step('the mounted ext4 grows', async () => {
    await node.run('lvextend -L 64M vg/r0; drbdadm resize r0; resize2fs /dev/drbd0');
    expect(Number(await node.run('df -B1 --output=size /srv | tail -n 1'))).toBeGreaterThan(50 * MIB);
    await writerGoesOn();
  });

  if (kind === 'systemd')
    step('a reboot without a drain is clean', async () => {
      const written = await records();
      await node.reboot();
      await node.run('rm /etc/pods/writer');
      await node.until('systemctl is-active drbdd && [ -e /dev/vg/r0 ]');
      const journal = await node.run('journalctl --boot=-1 --unit=drbdd');
      expect(await node.run('journalctl --boot=-1 --lines=200')).not.toContain('drbdd.service/start');
      expect(journal).not.toMatch(/timed out|takes devices from their users/);
      expect(await node.run('dumpe2fs -h /dev/vg/r0')).not.toContain('needs_recovery');
      await node.run('drbdadm up r0; mount /dev/drbd0 /srv');
      expect(await node.run('cat /srv/state')).toBe('closed');
      expect(await records()).toBeGreaterThanOrEqual(written);
    });
});

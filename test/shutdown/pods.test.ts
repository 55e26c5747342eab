/** A Kubernetes node is shut down without a drain. Its pods are in units that systemd does not stop, as a container runtime makes them. */
import fs from 'node:fs';
import path from 'node:path';
import { unitText } from '../../src/kubernetes/node/systemd-service';
import { until } from '../until';
import { SystemdHost, whatIsMissingToBoot } from './systemd-host';

const missing = whatIsMissingToBoot();
if (missing !== undefined) process.stderr.write(`SKIPPED: no shutdown of a node with pods: ${missing}\n`);
const onMachine = missing === undefined ? test : test.skip;

const TEMPLATE = path.resolve(__dirname, '../../packaging/systemd/drbdd.service');
const RELEASE = '/usr/lib/udrbd';
const CONFIGURATION =
  'resource r0 { on booted { device minor 0; disk /var/disk0; meta-disk internal; address 127.0.0.1:7788; node-id 0; } }\n';
/** Like a database, it writes when it is told to end. */
const POD = `mount /dev/drbd0 /srv; trap 'echo closed >/srv/state; exit' TERM
echo open >/srv/state; touch /run/pod-runs; while :; do sleep 1; done`;

let host: SystemdHost;
afterEach(() => host.destroy());

onMachine('a pod with a volume ends in order before the daemon does', async () => {
  host = new SystemdHost();
  const settings = { UDRBD_RUN_DIR: '/run/udrbd', UDRBD_BLOCK_DEVICES: 'yes' };
  host.writeUnit('drbdd.service', unitText(fs.readFileSync(TEMPLATE, 'utf8'), RELEASE, settings));
  host.writeUnit('kubepods.slice', '[Unit]\nDefaultDependencies=no\n');
  host.write(`${RELEASE}/pod.sh`, POD);
  host.write('/etc/drbd.conf', CONFIGURATION);
  await host.boot();
  await host.sh(`ln -s $(command -v node) ${RELEASE}/bin/node; systemctl start drbdd
    truncate -s 32M /var/disk0; drbdadm create-md --force r0; drbdadm up r0; drbdadm primary --force r0; mkfs.ext4 -q /dev/drbd0
    systemd-run --slice=kubepods.slice --property=DefaultDependencies=no unshare --mount sh ${RELEASE}/pod.sh`);
  await until('the pod runs', async () => (await host.ask('test', '-e', '/run/pod-runs')).status === 0);
  expect(await host.sh(`${RELEASE}/bin/udrbd-node stop-pods`)).toBe('');
  await host.powerOff(40);
  expect(host.journal()).not.toMatch(/timed out|takes devices from their users|I\/O error/);

  await host.boot();
  const state = await host.sh(`dumpe2fs -h /var/disk0 2>&1 | grep -c needs_recovery || :
    debugfs -R 'cat /state' /var/disk0 2>/dev/null`);
  expect(state).toBe('0\nclosed\n');
  await host.powerOff(40);
});

/** The RPM under the real rpm and a booted systemd. The host is this machine's Debian, so dependencies are not checked. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { areInstalled } from '../programs';
import { SystemdHost, whatIsMissingToBoot } from './systemd-host';

const AGENTS = '/usr/lib/ocf/resource.d/linbit';
const README = fs.readFileSync(path.resolve(__dirname, '../../docs/install.md'), 'utf8');
const COPY_AGENT = /^agents=[^`]*/m.exec(README)?.[0];

const missing = whatIsMissingToBoot();
if (missing !== undefined) process.stderr.write(`SKIPPED: no test of the RPM: ${missing}\n`);
const onMachine =
  missing === undefined && areInstalled('rpm', 'rpmbuild', `${AGENTS}/drbd`) ? test : test.skip;

const RESOURCE =
  'resource r0 { on booted { device minor 0; disk /var/disk0; meta-disk internal; address 127.0.0.1:7788; node-id 0; } }';

function build(release: string): Buffer {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-rpm-'));
  const program = path.resolve(__dirname, '../../scripts/make-rpm.cjs');
  try {
    return fs.readFileSync(
      execFileSync(process.execPath, [program, folder, release], { encoding: 'utf8' }).trim(),
    );
  } finally {
    fs.rmSync(folder, { recursive: true });
  }
}

// It packs Node twice.
jest.setTimeout(600_000);

let host: SystemdHost;
afterEach(() => host.destroy());

onMachine('it is installed, upgraded under a mounted file system, and removed', async () => {
  host = new SystemdHost(false);
  for (const release of ['1', '2']) host.write(`/root/${release}.rpm`, build(release));
  await host.boot();
  const installed = await host.sh(`rm -rf /etc/drbd.conf /etc/drbd.d /var/lib/drbd
    cp -a --parents ${AGENTS} /root; rm -r ${AGENTS}
    rpm --install --nodeps /root/1.rpm; systemctl is-enabled drbdd; systemctl is-active drbdd; rpm --verify --nodeps udrbd`);
  expect(installed).toBe('enabled\nactive\n');

  await host.sh(`echo '${RESOURCE}' >/etc/drbd.d/r0.res; truncate -s 32M /var/disk0
    drbdadm create-md --force r0; drbdadm up r0; drbdadm primary --force r0
    mkfs.ext4 -q /dev/drbd0; mount /dev/drbd0 /srv; echo before >/srv/file
    rpm --upgrade --nodeps /root/2.rpm; echo after >>/srv/file; sync -f /srv`);
  expect(await host.sh('rpm --erase udrbd 2>&1 || systemctl is-enabled drbdd')).toMatch(
    /in use: r0[^]*\nenabled\n$/,
  );
  await host.sh('umount /srv');
  expect(await host.sh("rpm --query --queryformat '%{RELEASE} ' udrbd; drbdadm dstate r0")).toBe(
    '2 UpToDate\n',
  );
  expect(host.journal()).toContain('drbdd hands over');

  // 8 is OCF_RUNNING_PROMOTED. No Pacemaker runs that could take the score.
  const monitored = await host.sh(`cd /root; ${COPY_AGENT}
    for tool in crm_master crm_attribute; do ln -sf /bin/true /usr/sbin/$tool; done
    OCF_ROOT=/usr/lib/ocf OCF_RESKEY_drbd_resource=r0 OCF_RESKEY_CRM_meta_interval=0 ${AGENTS}/drbd monitor >&2 || echo $?`);
  expect(monitored).toBe('8\n');

  const left = await host.sh(`drbdadm secondary r0; rpm --erase udrbd
    ls -d /usr/lib/udrbd /usr/sbin/drbdd /dev/drbd0 /run/udrbd/control.sock /etc/systemd/system/*/drbd* /etc/drbd.d/* 2>/dev/null || :
    debugfs -R 'cat /file' /var/disk0 2>/dev/null`);
  expect(left).toBe('/etc/drbd.d/r0.res\nbefore\nafter\n');
  await host.powerOff(40);
});

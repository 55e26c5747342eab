/** The unit that serves plain files without root, on a host with systemd. */
import fs from 'node:fs';
import path from 'node:path';
import { SystemdHost, whatIsMissingToBoot } from './systemd-host';

const missing = whatIsMissingToBoot();
if (missing !== undefined) process.stderr.write(`SKIPPED: the hardened unit: ${missing}\n`);

const packaging = path.resolve(__dirname, '../../packaging');
const configuration = `global { usage-count no; }
resource r0 {
  net { cram-hmac-alg sha256; shared-secret "not for everybody"; }
  volume 0 { device minor 0; disk /var/lib/udrbd/disk; meta-disk internal; }
  on booted { node-id 0; address 127.0.0.1:7788; }
  on other { node-id 1; address 127.0.0.2:7788; }
}
`;

(missing === undefined ? test : test.skip)('serves a file over NBD and has no rights beyond', async () => {
  const host = new SystemdHost();
  try {
    host.write('/etc/drbd-files.conf', configuration);
    await host.boot();
    const lineOf = (name: string): string => fs.readFileSync(path.join(packaging, name), 'utf8').trim();
    await host.sh(`echo '${lineOf('sysusers.d/udrbd.conf')}' | systemd-sysusers -`);
    await host.sh(`echo '${lineOf('tmpfiles.d/udrbd-files.conf')}' | systemd-tmpfiles --create -`);
    await host.sh('chown root:udrbd /etc/drbd-files.conf; chmod 640 /etc/drbd-files.conf');
    await host.sh('install -d -m 700 -o udrbd -g udrbd /var/lib/udrbd');
    const own = (command: string): Promise<string> =>
      host.sh(
        `runuser -u udrbd -- env UDRBD_RUN_DIR=/run/udrbd-files UDRBD_CONFIG=/etc/drbd-files.conf ${command}`,
      );
    await own('truncate -s 16M /var/lib/udrbd/disk');
    await own('drbdadm -- --force create-md r0 2>&1');
    await host.sh('systemctl start drbdd-files');
    expect(await own('drbdadm dstate r0')).toBe('Inconsistent/DUnknown\n');
    await own('drbdadm primary --force r0');
    await host.sh('systemctl reload drbdd-files');
    expect(await own('drbdadm role r0')).toBe('Primary\n');
    await host.sh('systemctl restart drbdd-files');
    expect(await own('drbdadm dstate r0')).toBe('UpToDate/DUnknown\n');
    const status = await host.sh('cat /proc/$(systemctl show -P MainPID drbdd-files)/status');
    expect(status).toMatch(/^CapBnd:\s+0+$/m);
    expect(status).toMatch(/^NoNewPrivs:\s+1$/m);
    expect(status).not.toMatch(/^Uid:\s+0/m);
    // What belongs to another user root does not use.
    const { status: refused, output } = await host.ask(
      ...['env', 'UDRBD_RUN_DIR=/run/udrbd-files', 'drbdsetup', 'status'],
    );
    expect(refused).not.toBe(0);
    expect(output).toContain('belongs to user');
    await host.sh('systemctl stop drbdd-files');
    const exposure = /exposure level for \S+ (\d+\.\d+)/.exec(
      (await host.ask('systemd-analyze', 'security', '--no-pager', 'drbdd-files')).output,
    );
    expect(Number(exposure?.[1])).toBeLessThan(2.5);
  } finally {
    await host.destroy();
  }
});

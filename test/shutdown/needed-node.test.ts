/** A machine is shut down although the Primary, a second daemon there, needs it for quorum. */
import { SystemdHost, whatIsMissingToBoot } from './systemd-host';

const missing = whatIsMissingToBoot();
if (missing !== undefined) process.stderr.write(`SKIPPED: the shutdown of a needed node: ${missing}\n`);

const configuration = `global { usage-count no; }
resource r0 {
  device minor 0; meta-disk internal;
  options { quorum majority; quorum-minimum-redundancy 2; on-no-quorum io-error; }
  on booted { node-id 0; address 127.0.0.1:7788; disk /var/lib/one.img; }
  on other { node-id 1; address 127.0.0.2:7788; disk /var/lib/two.img; }
}
`;
const OTHER = 'env __DRBD_NODE__=other UDRBD_RUN_DIR=/run/other UDRBD_BLOCK_DEVICES=no';
/** It stops as Pacemaker's agent does. */
const manager = `[Unit]
After=drbdd.service other.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=true
ExecStop=sh -c 'until drbdadm down r0; do sleep 1; done'
ExecStopPost=sh -c '${OTHER} drbdsetup status r0 >/root/primary'
TimeoutStopSec=infinity
`;

(missing === undefined ? test : test.skip)('`down` is refused by hand, and not at a shutdown', async () => {
  const host = new SystemdHost();
  try {
    host.write('/etc/drbd.conf', configuration);
    host.writeUnit('other.service', `[Service]\nType=notify\nNotifyAccess=all\nExecStart=${OTHER} drbdd\n`);
    host.writeUnit('manager.service', manager);
    await host.boot();
    await host.sh('truncate -s 16M /var/lib/one.img /var/lib/two.img; systemctl start drbdd other manager');
    for (const env of ['', OTHER])
      await host.sh(`${env} drbdadm create-md --force r0 2>&1 && ${env} drbdadm up r0`);
    await host.sh(
      `drbdadm wait-connect r0; ${OTHER} drbdadm new-current-uuid --clear-bitmap r0; ${OTHER} drbdadm primary r0`,
    );

    expect(await host.sh('drbdadm down r0 2>&1 || echo "exit $?"')).toMatch(
      /The Primary other needs this node[^]*exit 11/,
    );
    await host.powerOff(40);
    expect(host.journal()).toContain('disconnecting by force, because the machine is shut down');

    await host.boot();
    expect(await host.sh('cat /root/primary')).toMatch(/role:Primary[^]*quorum:no/);
  } finally {
    await host.destroy();
  }
});

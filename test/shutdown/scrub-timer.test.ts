/** The units of the regular scrub, on a host with systemd. Its peer is a second daemon there. */
import { until } from '../until';
import { SystemdHost, whatIsMissingToBoot } from './systemd-host';

const missing = whatIsMissingToBoot();
if (missing !== undefined) process.stderr.write(`SKIPPED: the scrub's timer: ${missing}\n`);

const configuration = `global { usage-count no; }
resource my-data {
  device minor 0; meta-disk internal;
  on booted { node-id 0; address 127.0.0.1:7788; disk /var/lib/one.img; }
  on other { node-id 1; address 127.0.0.2:7788; disk /var/lib/two.img; }
}
`;
const UNIT = 'drbd-scrub@my\\x2ddata';
const OTHER = '__DRBD_NODE__=other UDRBD_RUN_DIR=/run/other UDRBD_BLOCK_DEVICES=no';

(missing === undefined ? test : test.skip)(
  'the timer starts a scrub, whose unit fails while damage is left',
  async () => {
    const host = new SystemdHost();
    const exitsWith = (status: number): Promise<void> =>
      until(
        `the scrub has exited with ${status}`,
        async () => (await host.sh(`systemctl show -P ExecMainStatus '${UNIT}'`)) === `${status}\n`,
      );
    try {
      await host.boot();
      await host.sh(
        `echo '${configuration}' >/etc/drbd.conf; truncate -s 16M /var/lib/one.img /var/lib/two.img`,
      );
      for (const env of ['', OTHER])
        await host.sh(`${env} drbdadm create-md --force all 2>&1 && ${env} drbdadm up all`);
      await host.sh('echo damage | dd of=/var/lib/two.img conv=notrunc,fsync status=none');
      await host.sh(
        'drbdadm wait-connect all && drbdadm new-current-uuid --clear-bitmap all && drbdadm primary all',
      );
      await host.sh(`cd /etc/systemd/system; mkdir drbd-scrub@.timer.d
      printf '[Timer]\\nOnActiveSec=0\\nAccuracySec=1ms\\nRandomizedDelaySec=0\\n' >drbd-scrub@.timer.d/now.conf
      systemctl enable --now '${UNIT}.timer' 2>&1`);
      await exitsWith(2);
      await host.sh('udrbd scrub my-data --repair --keep booted');
      expect((await host.ask('systemctl', 'start', '--wait', UNIT)).status).toBe(0);
    } finally {
      await host.destroy();
    }
  },
);

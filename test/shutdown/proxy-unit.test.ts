/** drbd-proxy.service, on a host with systemd. */
import { until } from '../until';
import { SystemdHost, whatIsMissingToBoot } from './systemd-host';

const missing = whatIsMissingToBoot();
if (missing !== undefined) process.stderr.write(`SKIPPED: the proxy's unit: ${missing}\n`);

const configuration = `global { usage-count no; }
resource r0 {
  device minor 0; disk /var/lib/disk; meta-disk internal;
  proxy { memlimit 32M; plugin { zstd; } }
  on booted { address 127.0.0.1:7915; proxy on booted { inside 127.0.0.1:7815; outside 127.0.0.1:7715; } }
  on other { address 127.0.0.2:7915; proxy on other { inside 127.0.0.2:7815; outside 127.0.0.2:7715; } }
}
`;

(missing === undefined ? test : test.skip)(
  'proxy-up starts the service, which has its connections again after a crash',
  async () => {
    const host = new SystemdHost();
    try {
      host.write('/etc/drbd.conf', configuration);
      await host.boot();
      await host.sh('drbdadm proxy-up r0');
      const pid = await host.sh('systemctl show -P MainPID drbd-proxy');
      expect(await host.sh('cat /run/udrbd/drbd-proxy.pid')).toBe(pid);
      await host.sh('systemctl kill --signal KILL drbd-proxy');
      await until('a new proxy has the connection', async () => {
        const { output } = await host.ask('sh', '-c', 'cat /run/udrbd/drbd-proxy.pid; drbd-proxy-ctl show');
        return !output.startsWith(pid) && /^r0-other-booted .* zstd-5/m.test(output);
      });
      await host.sh('systemctl stop drbd-proxy');
      expect((await host.ask('drbd-proxy-ctl', 'show')).output).toContain('No drbd-proxy runs');
    } finally {
      await host.destroy();
    }
  },
);

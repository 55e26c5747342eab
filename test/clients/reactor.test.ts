/** `--manager reactor`. */
import { Site, whatIsMissingFor } from './site';

const missing = whatIsMissingFor('reactor');
if (missing !== undefined) process.stderr.write(`SKIPPED: drbd-reactor: ${missing}\n`);

(missing === undefined ? test : test.skip)(
  'a file system is set up, changed, taken over after a power cut, given back to a reinstalled node, and removed',
  async () => {
    const site = new Site();
    const install = (node: string): Promise<void> => site.install(node, 'reactor');
    try {
      await site.prepare();
      await Promise.all(['n1', 'n2', 'n3'].map(install));
      await site.type(
        'n3',
        `udrbd init r0 --node n1=10.0.0.1 --node n2=10.0.0.2 --tiebreaker n3=10.0.0.3 --disk /var/lib/r0.img --size 64M \\
          --mount /srv --manager reactor
        udrbd apply r0.res`,
      );
      await site.becomes('n3', 'ssh n1 mountpoint /srv || ssh n2 mountpoint /srv');
      const isOnN1 = (await site.hosts.ask('n1', 'mountpoint /srv')).status === 0;
      const [first, second] = isOnN1 ? (['n1', 'n2'] as const) : (['n2', 'n1'] as const);
      await site.type(first, 'echo flushed >/srv/file; sync /srv/file /srv');

      await site.type(second, "echo '# mine' >>/etc/drbd-reactor.d/r0.toml");
      await site.type('n3', 'udrbd init --from r0 --option max-buffers=8000; udrbd apply r0.res');
      await site.type(second, 'grep mine /etc/drbd-reactor.d/r0.toml');
      expect(await site.type(first, 'mountpoint /srv; udrbd apply r0')).toContain(
        'There is nothing to change.',
      );
      expect(
        await site.refusal('n3', "sed 's,mount /srv,mount /mnt,' r0.res >x.res; udrbd apply x.res"),
      ).toContain('the mount cannot be changed');

      // As on a node that 0.2 has set up.
      const dropIn = '/etc/systemd/system/drbd-services@r0.target.d';
      await site.type(first, `rm -r ${dropIn}; systemctl daemon-reload; udrbd apply r0; mountpoint /srv`);
      expect(await site.type(first, 'systemctl show -P StopPropagatedFrom drbd-services@r0.target')).toBe(
        'srv.mount\n',
      );

      await site.powerOff(first);
      await site.becomes(second, 'grep flushed /srv/file');
      await site.hosts.wipe(first);
      await install(first);
      await site.type('n3', 'udrbd apply r0');
      await site.powerOff(second);
      await site.becomes(first, 'grep flushed /srv/file');
      await site.powerOn(second);
      await site.becomes(second, 'drbdadm dstate r0 | grep ^UpToDate');

      await site.type('n3', 'udrbd remove --delete-data r0');
      for (const node of site.running)
        expect(
          await site.type(
            node,
            'find /etc /var/lib -name "r0.*" -o -name srv.mount -o -name "*@r0.*"; drbdsetup events2 --now',
          ),
        ).toBe('exists -\n');
    } finally {
      await site.hosts.destroy();
    }
  },
  30 * 60_000,
);

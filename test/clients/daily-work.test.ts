/** docs/status.md and docs/daily-work.md on Debian hosts, under each manager. */
import fs from 'node:fs';
import { MANAGERS } from '../../src/setup/cluster';
import { until } from '../until';
import { pageText } from './page-steps';
import { Site, whatIsMissingFor } from './site';

const NODES = ['n1', 'n2', 'n3'];
/** `writer` is the load: it notes each flushed record, and each error, outside the resource. */
const PROGRAMS = `
  cat >/usr/local/bin/writer <<'END'
#!/bin/bash
trap 'stop=1' TERM
[ ! -e /etc/writer-is-broken ] || exit 1
until [ -n "$stop" ]; do
  record=$(date +%s%N)
  if echo $record | dd of=/srv/records oflag=append conv=notrunc,fsync status=none 2>>/var/log/errors; then echo $record >>/var/log/flushed; fi
  sleep 0.2
done
END
  printf '#!/bin/sh\\nssh n3 "cat >>/var/log/told"\\n' >/usr/local/bin/tell
  chmod +x /usr/local/bin/*; touch /var/log/errors /var/log/flushed /var/log/told
  printf '%s\\n' [Service] ExecStart=/usr/local/bin/writer KillMode=mixed >/etc/systemd/system/writer.service
  for unit in guest extra; do printf '%s\\n' [Service] 'ExecStart=sleep infinity' >/etc/systemd/system/$unit.service; done
  systemctl daemon-reload`;

describe.each(MANAGERS)('under %s', (manager) => {
  const missing = whatIsMissingFor(manager);
  if (missing !== undefined) process.stderr.write(`SKIPPED: daily work under ${manager}: ${missing}\n`);
  // Each step builds on the one before.
  let hasFailed = false;
  const step = (name: string, work: () => Promise<void>): void =>
    (missing === undefined ? test : test.skip)(
      name,
      async () => {
        if (hasFailed) throw new Error('an earlier step has failed');
        hasFailed = true;
        await work();
        hasFailed = false;
      },
      20 * 60_000,
    );
  let site: Site;
  const report = async (node = 'n3') => JSON.parse(await site.type(node, 'udrbd status --json'));
  const primaries = async (): Promise<string[]> =>
    (await report()).resources.map((one: { primaries: string[] }) => one.primaries.join());
  const healthy = () =>
    site.type(
      'n3',
      'timeout 240 sh -c "until udrbd status --check >/dev/null; do sleep 1; done" || udrbd status --check',
    );
  const onAll = (script: string) => Promise.all(NODES.map((node) => site.type(node, script)));
  afterAll(() => site?.hosts.destroy(), 120_000);

  step('two resources are set up at once: XFS with an address and a service, and a raw volume', async () => {
    site = new Site();
    await site.prepare();
    await Promise.all(NODES.map((node) => site.install(node, manager)));
    await onAll(PROGRAMS);
    await site.type(
      'n1',
      `mkdir -p /srv; echo before >/srv/old
      udrbd init files ${NODES.map((node) => `--node ${node}=10.0.0.${node[1]}`).join(' ')} --disk /var/lib/files.img --size 320M --thin \\
        --mount /srv --filesystem xfs --address 10.0.0.100/24 --service writer --manager ${manager} --timeouts long \\
        --notify /usr/local/bin/tell --backup /var/backups/drbd
      udrbd init vm --from files.res --disk /var/lib/vm.img --size 16M --service guest --no-backup
      udrbd apply --yes files.res vm.res`,
    );
    await healthy();
    // The test runs the timer's job itself, when it is ready.
    await onAll(
      `mkdir /etc/systemd/system/udrbd-notify.service.d; printf '%s\\n' [Unit] ConditionPathExists=/run/notify-now >/etc/systemd/system/udrbd-notify.service.d/test.conf; systemctl daemon-reload`,
    );
  });

  step('resources move, and a service is added without an interruption', async () => {
    await site.type('n3', 'udrbd move files n2; udrbd move vm n2; udrbd move files n1; udrbd move vm n1');
    const writer =
      'grep before /srv/old; findmnt -t xfs /srv; ip address | grep -o 10.0.0.100/24; systemctl show -p MainPID writer';
    const before = await site.type('n1', writer);
    await site.type('n3', 'udrbd init --from files --service extra; udrbd apply files.res');
    await site.becomes('n1', 'systemctl is-active extra');
    expect(await site.type('n1', writer)).toBe(before);
    expect(await site.type('n3', 'udrbd apply files vm')).toMatch(/nothing to change[^]*nothing to change/);
    await healthy();
  });

  step('a service that dies is started again', async () => {
    await site.type('n1', 'systemctl kill --signal=KILL guest');
    await site.becomes(
      'n3',
      'for node in n1 n2 n3; do ssh $node systemctl is-active guest && exit; done; exit 1',
    );
    await healthy();
    await site.type('n3', 'udrbd move vm n1');
  });

  step('each fault is in the status, on the page and in one message, and clears again', async () => {
    await site.type('n3', 'systemd-run -u page -p StandardOutput=file:/run/page udrbd dashboard');
    await site.becomes('n3', 'grep token /run/page');
    const page = `curl -s "$(grep -o 'http.*' /run/page | sed 's,/?,/state?,')"`;
    const told = async (): Promise<string> => {
      for (const node of [...site.running, ...site.running].sort().reverse())
        await site.type(node, 'touch /run/notify-now; systemctl start udrbd-notify; rm /run/notify-now');
      return site.type('n3', 'cat /var/log/told; : >/var/log/told');
    };
    const check = async (
      title: string,
      cause: () => Promise<unknown>,
      cure: () => Promise<unknown>,
    ): Promise<void> => {
      await cause();
      await site.becomes('n3', `! udrbd status --check >/run/said && grep ': ${title}' /run/said`);
      await site.becomes('n3', `${page} | grep -q '"title":"${title}'`);
      expect((await told()).match(new RegExp(`^(CRITICAL|WARNING) .*: ${title}`, 'gm'))).toHaveLength(1);
      await cure();
      await healthy();
      await site.becomes('n3', `${page} | grep -q '"problems":\\[\\]'`);
      expect((await told()).match(new RegExp(`^ENDED .*: ${title}`, 'gm'))).toHaveLength(1);
    };
    const by = (node: string, script: string) => () => site.type(node, script);
    const unit = manager === 'pacemaker' ? 'pacemaker' : 'drbd-reactor';
    await told();
    await check('I/O suspended', by('n1', 'drbdadm suspend-io vm'), by('n1', 'drbdadm resume-io vm'));
    await check(
      'would not start after a reboot',
      by('n2', `systemctl disable ${unit}`),
      by('n2', `systemctl enable ${unit}`),
    );
    await check(
      'backup is overdue',
      by('n2', 'echo 1 >/var/lib/drbd/backups/files.expected'),
      by('n1', 'systemctl start drbd-backup@files'),
    );
    const cleanUp = manager === 'pacemaker' ? 'crm_resource --cleanup' : 'systemctl reset-failed';
    await check(
      'service is down',
      () => onAll('touch /etc/writer-is-broken; systemctl kill --kill-whom=main writer || :'),
      () => onAll(`rm /etc/writer-is-broken; ${cleanUp}`),
    );
    const [down, up] =
      manager === 'pacemaker'
        ? [by('n1', 'crm --wait resource stop clone-vm'), by('n1', 'crm resource start clone-vm')]
        : [
            () => onAll('systemctl stop drbd-reactor drbd@vm.target drbd@vm.service'),
            () => onAll('systemctl start drbd@vm.target drbd-reactor'),
          ];
    await check('not up', down, up);
    await check(
      'node does not answer',
      () => site.powerOff('n1'),
      () => site.powerOn('n1'),
    );
  });

  step('all nodes are rebooted as the manual says, under load and without an I/O error', async () => {
    const section = /^## Reboot all[^]*?^## /m.exec(pageText('docs/daily-work.md'))?.[0] ?? '';
    const [leave = '', rejoin = '', finish = ''] = [...section.matchAll(/^```sh\n([^]*?)^```/gm)].map(
      ([, block]) => block,
    );
    await onAll(': >/var/log/errors; : >/var/log/flushed');
    for (const node of NODES) {
      const init = fs.readFileSync(`${site.hosts.base}/${node}/init`, 'utf8').trim();
      // The reboot ends the shell, too.
      const { output } = await site.hosts.ask(node, leave.replaceAll('n1', node));
      expect(output).toContain('can be switched off safely');
      await until(`${node} is off`, () => !fs.existsSync(`/proc/${init}`), 300_000);
      await site.powerOff(node);
      const other = node === 'n1' ? 'n2' : 'n1';
      expect(await site.refusal(other, `udrbd drain ${other}`)).toContain('no quorum');
      await site.powerOn(node);
      await site.type(node, rejoin.replaceAll('n1', node));
    }
    await site.type('n1', finish);
    const [files = '', vm] = await primaries();
    expect(files).not.toBe(vm);
    expect(await onAll('cat /var/log/errors')).toEqual(['', '', '']);
    const flushed = (await onAll('cat /var/log/flushed')).join('').trim().split('\n');
    const stored = new Set((await site.type(files, 'cat /srv/records')).split('\n'));
    expect(flushed.length).toBeGreaterThan(20);
    expect(flushed.filter((record) => !stored.has(record))).toEqual([]);
  });

  step('both are removed at once', async () => {
    await site.type('n3', 'udrbd remove --yes --delete-data vm files');
    expect(
      await onAll(
        'systemctl is-enabled udrbd-notify.timer || :; drbdsetup events2 --now; ls /etc/drbd-reactor.d 2>/dev/null || :',
      ),
    ).toEqual(NODES.map(() => 'disabled\nexists -\n'));
  });
});

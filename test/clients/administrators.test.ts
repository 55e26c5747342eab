/** `apply` beside a second administrator, hand edits and Pacemaker's own commands. The tests build on each other. */
import { whatIsMissingForHosts } from './debian-hosts';
import { Site } from './site';

const missing = whatIsMissingForHosts();
if (missing !== undefined) process.stderr.write(`SKIPPED: several administrators: ${missing}\n`);
const onMachine = missing === undefined ? describe : describe.skip;

jest.setTimeout(30 * 60_000);

const NOTHING = 'There is nothing to change.';

onMachine('several administrators', () => {
  let site: Site;
  const three = ['n1', 'n2', 'n3'];

  const install = (node: string): Promise<void> => site.install(node);
  const type = (node: string, script: string): Promise<string> => site.type(node, script);
  const refusal = (node: string, command: string): Promise<string> => site.refusal(node, command);
  const configuration = (): Promise<string> => site.type('n1', 'cibadmin --query --scope=configuration');
  const runsOn = (group: string, node: string): Promise<void> =>
    site.becomes(node, `crm_resource --resource ${group} --locate --quiet | grep -x ${node}`);

  beforeAll(async () => {
    site = new Site();
    await site.prepare();
    await Promise.all(three.map(install));
    // A shell that sets the terminal's title, and a careless umask.
    await type('n2', `sed -i '1i printf "\\\\033]0;n2\\\\007"; umask 0' .bashrc`);
    await type(
      'n1',
      `umask 0
      udrbd init db --node n1=10.0.0.1 --node n2=10.0.0.2 --node n3=10.0.0.3 --disk /var/lib/db.img --size 200M \\
        --mount /var/lib/postgresql --service postgresql@17-main --manager pacemaker
      udrbd apply db.res
      crm resource move services-db n1 || :`,
    );
    await site.becomes('n1', 'pg_isready');
    await type('n1', 'crm resource clear services-db');
  });
  afterAll(() => site.hosts.destroy());

  test('nothing that was made can be written by others', async () => {
    for (const node of three)
      expect(
        await type(
          node,
          'find /etc/drbd* /etc/corosync /var/lib/drbd /run/udrbd /root ! -type l ! -type s -perm -o+w',
        ),
      ).toBe('');
  });

  test("a stranger's file gets no secret, and a refusal names the command that helps", async () => {
    await type(
      'n1',
      'mkdir -m 1777 /tmp/open; cp db.* /tmp/open; install -o nobody /dev/null /tmp/open/db.res.old',
    );
    expect(await refusal('n1', 'cd /tmp/open; udrbd init --from db.res --scrub')).toContain(
      'db.res.old is not safe',
    );
    await type('n1', 'test ! -s /tmp/open/db.res.old; rm /tmp/open/*.old; chown nobody /tmp/open/db.crm');
    expect(await refusal('n1', 'udrbd apply /tmp/open/db.res')).toContain('db.crm is not safe');
    expect(await refusal('n1', 'udrbd init db --node n1=10.0.0.1 --node n2=10.0.0.2 --disk /d')).toContain(
      'udrbd init --from',
    );
  });

  test("an edit of Pacemaker's file is loaded, with what it drops in the plan, or refused", async () => {
    await type('n1', 'crm resource meta services-db set resource-stickiness 30000');
    const before = await configuration();
    for (const [edit, why] of [
      ['sed -i 10,99d db.crm', 'db.crm is cut off'],
      ["sed -i '/^order/d; $a# mine' db.crm; echo '# mine' >>db.crm", 'crm configure delete after-db'],
      ['sed -i 20,99d db.corosync.conf', 'db.corosync.conf is cut off'],
      ["sed -i 's,mount /var/lib/postgresql,mount /srv,' db.res", 'Pacemaker goes by db.crm'],
    ])
      expect(
        await refusal('n1', `rm -rf copy; mkdir copy; cp db.* copy; cd copy; ${edit}; udrbd apply db.res`),
      ).toContain(why);
    expect(await configuration()).toBe(before);
    // In the installed file of the node that loads it.
    expect(
      await type(
        'n1',
        "sed -i 's/failure-timeout=60s/failure-timeout=70s/' /etc/drbd.d/db.crm; udrbd apply db",
      ),
    ).toMatch(/replace services-db .* drops .*resource-stickiness=30000/);
    expect(await configuration()).toContain('value="70s"');
  });

  test("an old file of Pacemaker's beside a current resource file undoes no edit", async () => {
    const before = await configuration();
    const stale = /db.crm has a change that this db.crm was not made from[^]*udrbd apply db/;
    expect(await refusal('n1', 'udrbd apply db.res')).toMatch(stale);
    expect(await refusal('n1', "echo '# later' >>db.crm; udrbd apply db.res")).toMatch(stale);
    await type('n1', "cp /etc/drbd.d/db.crm .; echo '# later' >>db.crm; udrbd apply db.res");
    await type('n1', "sed -i '/^# later/d' db.crm; udrbd apply db.res; ! grep later /etc/drbd.d/db.crm");
    expect(await configuration()).toBe(before);
  });

  test('a ring0_addr that was edited by hand stays', async () => {
    // By its name: the same address for Corosync, and another text for apply.
    for (const node of three)
      await type(node, "sed -i 's/ring0_addr: 10.0.0.3/ring0_addr: n3/' /etc/corosync/corosync.conf");
    expect(await type('n1', 'udrbd apply db')).toContain(NOTHING);
  });

  test("Pacemaker's settings and a hand edit of Corosync's survive a change", async () => {
    for (const node of three)
      await type(node, "sed -i 's/token: 2000/token: 4000/' /etc/corosync/corosync.conf");
    await type(
      'n1',
      `crm --wait resource stop services-db
      crm resource meta clone-db set is-managed false
      cibadmin --modify --xml-text '<op id="fs-db-start-0s" timeout="999s"/>'`,
    );
    const before = await configuration();
    expect(await type('n2', 'udrbd apply db')).toContain(NOTHING);
    expect(await type('n2', 'udrbd init --from db --option max-buffers=8000; udrbd apply db.res')).toMatch(
      /all +set net: max-buffers 8000\n/,
    );
    expect(await configuration()).toBe(before);
    expect(await type('n1', 'mount')).not.toContain('/var/lib/postgresql');
    expect(await type('n1', 'drbdadm why db')).toContain('Pacemaker was told to stop services-db');
    expect(await type('n3', 'cat /etc/corosync/corosync.conf')).toContain('token: 4000');
    await type('n1', 'crm resource meta clone-db delete is-managed');
  });

  test('a resource that Pacemaker has stopped, and a stopped Pacemaker, stay so', async () => {
    await type('n1', 'crm --wait resource stop clone-db');
    expect(await type('n1', 'udrbd apply db')).toContain('Pacemaker was told to stop clone-db');
    expect(await type('n2', 'drbdadm why db')).toContain('not up: stopped by Pacemaker');
    expect(await type('n1', 'drbdsetup events2 --now')).toBe('exists -\n');
    await type('n1', 'crm --wait resource start clone-db; crm --wait resource start services-db');
    await type('n1', 'crm --wait resource move services-db n1 || :; crm resource clear services-db');

    await type('n3', 'systemctl stop pacemaker');
    expect(await type('n1', 'udrbd apply db')).toContain(NOTHING);
    await type('n1', 'udrbd init --from db --tls');
    expect(await refusal('n1', 'udrbd apply db.res')).toContain('systemctl start pacemaker');
    expect(await type('n3', 'drbdadm why db; ! systemctl is-active pacemaker')).toContain(
      'Pacemaker is stopped',
    );
    await type('n3', 'systemctl start pacemaker');
    await site.becomes('n3', 'drbdadm dstate db | grep ^UpToDate');
  });

  test('TLS is turned on while the database commits', async () => {
    await site.becomes('n1', 'pg_isready');
    await site.startLoad('n1');
    expect(await type('n1', 'udrbd apply db.res')).toContain('anew, one at a time, with TLS');
    expect(await type('n3', 'drbdsetup show db | grep -c "tls  *.yes"')).toBe('2\n');
    await type('n1', 'systemctl is-active load');
  });

  test('a hand edit on one node is not overwritten from another', async () => {
    await type(
      'n3',
      "sed -i 's/max-buffers 8000;/max-buffers 9000; # for the new disks/' /etc/drbd.d/db.res",
    );
    expect(await refusal('n1', 'udrbd apply db')).toContain("run 'udrbd apply db' on n3");
    await type('n3', 'udrbd apply db');
    await type('n1', 'udrbd init --from db --option ko-count=9; udrbd apply db.res');
    expect(await type('n1', 'cat /etc/drbd.d/db.res')).toContain('9000; # for the new disks');
  });

  test("an edit of Pacemaker's file on one node is not overwritten from another", async () => {
    await type('n3', "echo '# mine' >>/etc/drbd.d/db.crm");
    expect(await refusal('n1', 'udrbd apply db')).toMatch(/n3: \S+db.crm was edited by hand/);
    await type('n3', 'udrbd apply db');
    await type('n1', "grep '# mine' /etc/drbd.d/db.crm");
  });

  test('of two runs that add a node, one is carried out and the other refused', async () => {
    await install('n4');
    await type('n3', 'udrbd init --from db --size 300M');
    await type('n1', 'udrbd init --from db --node n4=10.0.0.4');
    await type('n2', 'udrbd init --from db --node n4=10.0.0.4 --option ko-count=8');
    const runs = await Promise.all(
      ['n1', 'n2'].map((node) => site.hosts.ask(node, 'cd; udrbd apply --yes db.res')),
    );
    expect(runs.map(({ status }) => status).sort()).toEqual([0, 1]);
    expect(runs.find(({ status }) => status === 1)?.output).toMatch(
      /is changing this node|was not made from it/,
    );
    expect(await type('n4', 'udrbd apply db; cat /etc/corosync/corosync.conf')).toMatch(
      /nothing to change[^]*token: 4000[^]*ring0_addr: n3/,
    );
  });

  test('a file that has never heard of a node does not cut it off', async () => {
    expect(await refusal('n3', 'udrbd apply db.res')).toMatch(
      /It would drop the node n4[^]*udrbd init --from db/,
    );
    expect(await type('n1', 'drbdadm status db')).toMatch(/n4 role:Secondary/);
  });

  test('a program that hangs ends the run, and the next run finishes the change', async () => {
    const shadow = '/usr/local/sbin/corosync-cfgtool';
    await type('n2', `printf '#!/bin/sh\\nexec sleep 999\\n' >${shadow}; chmod 755 ${shadow}`);
    expect(await refusal('n1', 'udrbd init --from db --remove n4; udrbd apply db.res')).toContain(
      'did not end within 60 seconds',
    );
    await type('n2', `rm ${shadow}`);
    expect(await type('n1', 'udrbd apply db.res; systemctl is-active load')).toMatch(/n4 +take db down/);
    await site.powerOff('n4');
  });

  test('a run that is killed leaves no lock', async () => {
    await type(
      'n1',
      `udrbd init --from db --option max-buffers=7000; mkfifo typed; exec 3<>typed
      udrbd apply db.res <typed >said 2>&1 &
      until grep -q 'Type yes' said; do sleep 0.1; done
      kill -9 $!`,
    );
    expect(await type('n2', 'udrbd apply db')).toContain(NOTHING);
    await type('n1', 'rm db.res');
  });

  test('of --size and --scrub at once, one is carried out, and disks and files agree', async () => {
    await type('n1', 'udrbd init --from db --size 400M --output rival/db.res');
    await type('n2', 'udrbd init --from db --scrub --output rival/db.res');
    const runs = await Promise.all(
      ['n1', 'n2'].map((node) => site.hosts.ask(node, 'cd; udrbd apply --yes rival/db.res')),
    );
    expect(runs.map(({ status }) => status).sort()).toEqual([0, 1]);
    expect(runs.find(({ status }) => status === 1)?.output).toMatch(
      /is changing this node|was not made from it/,
    );
    const [winner, megabytes] = runs[0]?.status === 0 ? ['n1', 400] : ['n2', 200];
    const file = await type(winner, 'cat rival/db.res');
    for (const node of three)
      expect(await type(node, 'stat -c %s /var/lib/db.img; cat /etc/drbd.d/db.res')).toBe(
        `${megabytes << 20}\n${file}`,
      );
    expect(await type('n3', 'udrbd apply db')).toContain(NOTHING);
  });

  test('a reinstalled node comes back by one command, with both resources and their certificates', async () => {
    await type(
      'n1',
      'udrbd init web --from db --disk /var/lib/web.img --size 64M --mount /srv/web; udrbd apply web.res',
    );
    await site.powerOff('n2');
    await site.hosts.wipe('n2');
    await install('n2');
    expect(await type('n3', 'drbdadm why --cluster db')).toContain('udrbd apply db');
    expect(await type('n3', 'udrbd apply db')).toMatch(/web n2 +bring web up/);
    await type('n1', 'systemctl is-active load; systemctl stop load');
    for (const name of ['web', 'db']) {
      await type('n1', `crm resource move services-${name} n2 || :`);
      await runsOn(`services-${name}`, 'n2');
      await type('n1', `crm --wait resource clear services-${name}`);
    }
  });

  test('a node that Pacemaker has given up is named by why, and tried again by apply', async () => {
    await type(
      'n1',
      'crm_attribute --node n3 --lifetime reboot --name "fail-count-drbd-web#start_0" --update INFINITY',
    );
    await site.becomes('n3', 'drbdsetup status web 2>&1 | grep "No such resource"');
    expect(await type('n1', 'drbdadm why --cluster web')).toContain('given up by Pacemaker');
    expect(await type('n1', 'udrbd apply web')).toContain('let Pacemaker try drbd-web again on n3');
    await type('n1', 'crm resource move services-web n3');
    await runsOn('services-web', 'n3');
  });

  test('after a fail-over, why says who serves, and warns of no split brain', async () => {
    await type('n1', 'crm --wait resource clear services-web');
    await site.powerOff('n3');
    await site.becomes('n1', 'mountpoint /srv/web || ssh n2 mountpoint /srv/web');
    const isOnN1 = (await site.hosts.ask('n1', 'mountpoint /srv/web')).status === 0;
    const [primary, other] = isOnN1 ? (['n1', 'n2'] as const) : (['n2', 'n1'] as const);
    await type(primary, 'touch /srv/web/file; sync /srv/web');
    const said = (await type(other, 'drbdadm why web || :')).replace(/\s+/g, ' ');
    expect(said).toMatch(new RegExp(`${primary} (is Primary|serves)`));
    expect(said).not.toMatch(/may have newer data|risks a split brain/);
    await site.powerOn('n3');
    await site.becomes('n3', 'drbdadm dstate web | grep ^UpToDate && drbdadm dstate db | grep ^UpToDate');
  });

  test('remove refuses in maintenance mode', async () => {
    await type('n1', 'crm configure property maintenance-mode=true');
    const [, command = ''] =
      /maintenance mode.*First run: (.*)/.exec(await refusal('n1', 'udrbd remove web')) ?? [];
    expect(command).toContain('crm_attribute');
    await type('n1', `${command}; drbdadm status web; crm_resource --wait`);
  });

  test('remove names what depends on the resource', async () => {
    const said = await type(
      'n1',
      `crm configure primitive address-web ocf:heartbeat:IPaddr2 params ip=10.0.0.100 cidr_netmask=24
      crm configure colocation address-with-web inf: address-web services-web
      udrbd remove web`,
    );
    expect(said).toContain('delete the constraint address-with-web');
    expect(said).toContain('Warning: address-web is tied to this resource');
    await type('n1', 'crm --wait resource stop address-web; crm --wait configure delete address-web');
  });

  test('without crmsh, as on RHEL, a resource is added, changed and removed', async () => {
    for (const node of three) await type(node, 'mv "$(command -v crm)" /root/crm');
    // Their names give one id, and that of the file system.
    const units = ['app@1', 'app_1', 'fs'];
    for (const node of three)
      await type(
        node,
        `for unit in ${units.join(' ')}; do printf '[Service]\\nExecStart=sleep infinity\\n' >/etc/systemd/system/$unit.service; done`,
      );
    await type(
      'n1',
      `udrbd init mail --from db --disk /var/lib/mail.img --size 64M --mount /srv/mail --service ${units.join(' --service ')}
      udrbd apply mail.res`,
    );
    await site.becomes(
      'n1',
      'for n in n1 n2 n3; do ssh $n "mountpoint /srv/mail && systemctl is-active fs" && exit; done; false',
    );
    expect(
      await type('n1', "sed -i 's/interval=20s/interval=30s/' mail.crm; udrbd apply mail.res"),
    ).toContain('replace fs-mail');
    await type('n1', 'crm_verify --live-check');
    expect(await type('n1', '/root/crm configure show fs-mail')).toContain('interval=30s');
    await type('n1', `cibadmin --delete --xml-text '<expression id="disks-mail-rule-2"/>'`);
    expect(await type('n2', 'udrbd apply mail')).toContain(
      'constraint disks-mail to n1, n2 and n3 (was n1 and n2)',
    );
    await type('n1', 'udrbd remove --delete-data mail');
    expect(await configuration()).not.toContain('mail');
    for (const node of three) await type(node, 'mv /root/crm /usr/sbin');
  });

  test("remove spares the administrator's resources in a stopped Pacemaker, and names the end of a cluster", async () => {
    const onAll = (command: string): Promise<string[]> =>
      Promise.all(three.map((node) => type(node, command)));
    await type('n1', 'crm --wait configure primitive mine ocf:pacemaker:Dummy');
    expect(await type('n1', 'udrbd remove --dry-run db')).not.toContain('Corosync');
    await onAll('systemctl stop pacemaker');
    expect(await refusal('n1', 'udrbd remove db')).toContain('systemctl start pacemaker');
    await onAll('systemctl start pacemaker');
    await site.becomes('n1', 'crm_resource --resource mine --locate | grep "is running"');
    await type('n1', 'crm --wait resource stop mine; crm --wait configure delete mine');
    expect(await type('n1', 'udrbd remove db')).toContain('stop and disable Pacemaker and Corosync');
    await onAll('! systemctl is-active corosync');
  });

  test('remove --here takes one node out, and the others go on', async () => {
    await type(
      'n1',
      `udrbd init one --node n1=10.0.0.1 --node n2=10.0.0.2 --node n3=10.0.0.3 --disk /var/lib/one.img --size 64M \\
        --mount /srv/one --manager pacemaker
      udrbd apply one.res`,
    );
    await type(
      'n1',
      'udrbd init two --from one --disk /var/lib/two.img --size 64M --mount /srv/two; udrbd apply two.res',
    );
    for (const name of ['one', 'two']) {
      await type('n1', `crm resource move services-${name} n1 || :`);
      await site.becomes('n1', `mountpoint /srv/${name}`);
    }
    const before = await configuration();
    expect(await type('n3', 'udrbd remove --here --dry-run one')).toContain(
      'stop Pacemaker and Corosync here, and with them two',
    );
    expect(await type('n3', 'udrbd remove --here two')).toContain('two is removed from n3');
    await type('n3', 'crm_resource --wait; drbdadm status one; ! drbdsetup status two');
    expect(await type('n3', 'udrbd remove --here one')).toContain('stop and disable Pacemaker and Corosync');
    expect(
      await type(
        'n3',
        'systemctl is-active corosync pacemaker || :; drbdsetup events2 --now; ls /var/lib/one.img',
      ),
    ).toBe('inactive\ninactive\nexists -\n/var/lib/one.img\n');
    expect(await configuration()).toBe(before);
    await type(
      'n1',
      'for name in one two; do mountpoint /srv/$name; touch /srv/$name/file; sync /srv/$name; done',
    );
  });
});

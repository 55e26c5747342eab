/** Debian hosts n1 to n4 with sshd and PostgreSQL, at which a user types. */
import fs from 'node:fs';
import path from 'node:path';
import { singleQuoted } from '../../src/program/shell';
import { type Manager } from '../../src/setup/cluster';
import { until } from '../until';
import { DebianHosts, whatIsMissingForHosts } from './debian-hosts';

/**
 * What the reader brings: machines that know each other's names and keys. They have no way out, so Debian's packages are
 * there already, and their services start at boot as they would on installation.
 */
const MACHINES = `
  printf '127.0.0.1 localhost\\n' >/etc/hosts
  for n in 1 2 3 4; do echo "10.0.0.$n n$n" >>/etc/hosts; done
  rm -rf /root/.ssh; mkdir -m 700 /root/.ssh
  ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
  cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
  echo "n1,n2,n3,n4 $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >/root/.ssh/known_hosts
  cp /udrbd.deb /root/udrbd_0.deb
  # The management boards: they do as they are told, and note it.
  cat >/usr/bin/ipmitool <<'END'
#!/bin/sh
case "$*" in
*'power on' | *'power off') echo "$*" >>/var/log/fenced ;;
*) if tail -n 1 /var/log/fenced 2>/dev/null | grep -q 'off$'; then echo 'Chassis Power is off'; else echo 'Chassis Power is on'; fi ;;
esac
END
  chmod +x /usr/bin/ipmitool`;

/** Debian has no package of drbd-reactor: this names the program, 1.11 or newer. */
const { UDRBD_REACTOR: reactor = '' } = process.env;
const REACTOR = `systemctl disable --now pacemaker corosync
  chmod +x /usr/sbin/drbd-reactor; mkdir /etc/drbd-reactor.d
  printf 'snippets = "/etc/drbd-reactor.d"\\n[[log]]\\n' >/etc/drbd-reactor.toml
  printf '%s\\n' [Service] Type=notify ExecStart=/usr/sbin/drbd-reactor 'ExecReload=sh -c "kill -HUP $MAINPID"' \\
    [Install] WantedBy=multi-user.target >/etc/systemd/system/drbd-reactor.service`;

export const whatIsMissingFor = (manager: Manager): string | undefined =>
  whatIsMissingForHosts() ??
  (manager === 'reactor' && reactor === '' ? 'UDRBD_REACTOR is not set' : undefined);

/** Commits one transaction after the other in one session, which ends at the first error. */
const LOAD = `while echo 'insert into load values (1);'; do sleep 0.1; done | psql -q -v ON_ERROR_STOP=1`;

export class Site {
  readonly hosts = new DebianHosts();
  readonly running = new Set<string>();

  async prepare(): Promise<void> {
    await this.hosts.install();
    await this.hosts.inRoot(MACHINES);
  }
  async powerOn(node: string): Promise<void> {
    await this.hosts.boot(node, `10.0.0.${node.slice(1)}`);
    await this.hosts.ask(node, 'systemctl is-system-running --wait');
    this.running.add(node);
  }
  /** A new machine gets our package. */
  async install(node: string, manager: Manager = 'pacemaker'): Promise<void> {
    await this.powerOn(node);
    await this.type(node, 'apt install -y ./udrbd_*.deb; systemctl disable --now postgresql');
    if (manager !== 'reactor') return;
    this.hosts.copyTo(node, reactor, '/usr/sbin/drbd-reactor');
    await this.type(node, REACTOR);
    // For a floating address: two more files of drbd-reactor, if they lie next to the program.
    const [wrapper = '', unit = ''] = ['ocf-rs-wrapper', 'ocf.rs@.service'].map((name) =>
      path.join(path.dirname(reactor), name),
    );
    if (!fs.existsSync(wrapper)) return;
    await this.type(node, 'install -D -m 755 /dev/null /usr/libexec/drbd-reactor/ocf-rs-wrapper');
    this.hosts.copyTo(node, wrapper, '/usr/libexec/drbd-reactor/ocf-rs-wrapper');
    this.hosts.copyTo(node, unit, '/etc/systemd/system/ocf.rs@.service');
  }
  async powerOff(node: string): Promise<void> {
    this.running.delete(node);
    await this.hosts.kill(node);
  }

  private async whatTheNodesSay(): Promise<string> {
    const script =
      'set +e; drbdadm status; timeout 20 crm_mon -1r; tail -n 20 /run/udrbd/*.log; journalctl -p warning -n 12';
    const each = async (node: string): Promise<string> =>
      `--- ${node}\n${(await this.hosts.ask(node, script)).output}`;
    return (await Promise.all([...this.running].map(each))).join('\n');
  }
  async type(node: string, script: string): Promise<string> {
    const { status, output } = await this.hosts.ask(
      node,
      `cd; timeout 480 bash -ec ${singleQuoted(script)} 2>&1 ${/udrbd (apply|remove|restore)/.test(script) ? '<<END\nyes\nEND' : '</dev/null'}`,
    );
    if (status !== 0)
      throw new Error(`${node}: exit code ${status}\n${script}\n${output}\n${await this.whatTheNodesSay()}`);
    return output;
  }
  /** What is said by a script whose last command must fail. */
  refusal(node: string, script: string): Promise<string> {
    return this.type(node, `if ${script}; then echo 'It was not refused.'; exit 1; fi`);
  }
  becomes(node: string, script: string): Promise<void> {
    return until(
      `${node}: ${script}`,
      async () => (await this.hosts.ask(node, script)).status === 0,
      120_000,
    );
  }

  /** As the unit `load`, which is active until a transaction fails. */
  async startLoad(node: string): Promise<void> {
    await this.type(
      node,
      `su - postgres -c "psql -c 'create table load (n int)'"; systemd-run -u load --uid postgres sh -c "${LOAD}"`,
    );
  }
}

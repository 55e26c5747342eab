/** Who brings the resource up after a boot, and who mounts it: systemd's units, drbd-reactor or Pacemaker. */
import fs from 'node:fs';
import { say } from '../../lab/say';
import { type Cluster, listed, type Manager } from '../cluster';
import { SetupError } from '../setup-error';
import { resourceTarget, scrubTimer } from '../systemd-names';
import { deviceOf, hasUnits, type Joining } from './joining';
import { planPacemaker } from './pacemaker';
import { ask, enableAndStart, isInstalled, run } from './programs';
import { planReactor } from './reactor';

/** Programs, and the Debian packages that have them. */
const NEEDED: Readonly<Record<Manager, Readonly<Record<string, string>>>> = {
  pacemaker: {
    corosync: 'corosync',
    pacemakerd: 'pacemaker',
    crm_node: 'pacemaker-cli-utils',
    crm: 'crmsh',
    '/usr/lib/ocf/resource.d/heartbeat/Filesystem': 'resource-agents',
    '/usr/lib/ocf/resource.d/linbit/drbd': 'drbd-utils',
  },
  reactor: { 'drbd-reactor': 'drbd-reactor' },
};

const hasUnit = (unit: string): boolean => ask('systemctl', 'cat', unit) !== undefined;

export function isMountedHere({ cluster: { mount }, me }: Joining): boolean {
  const device = fs.statSync(deviceOf(me), { throwIfNoEntry: false });
  return (
    mount !== undefined &&
    device !== undefined &&
    fs.existsSync(mount) &&
    fs.statSync(mount).dev === device.rdev
  );
}

function checkNeeds(joining: Joining): void {
  const { cluster, me, leader } = joining;
  const { manager, mount, services } = cluster;
  if (mount !== undefined && (manager === undefined ? me === leader : me.disk !== undefined)) {
    if (process.geteuid?.() !== 0) throw new SetupError(`mounting ${mount} needs root`);
    if (ask('mountpoint', '-q', mount) !== undefined && !isMountedHere(joining))
      throw new SetupError(`another file system is mounted on ${mount}`);
  }
  if (manager !== undefined && !hasUnits())
    throw new SetupError(
      `fail-over by ${manager} needs root and systemd, and no UDRBD_ variable in the environment`,
    );
  const programs = {
    ...(mount !== undefined && me === leader && { 'mkfs.ext4': 'e2fsprogs' }),
    ...(manager !== undefined && NEEDED[manager]),
  };
  const missing = Object.entries(programs).flatMap(([program, name]) => (isInstalled(program) ? [] : name));
  if (missing.length > 0) throw new SetupError(`install ${listed(missing)} on this node, and join again`);
  const units = [
    ...(me.disk === undefined ? [] : services),
    ...(manager === 'reactor' ? ['drbd-promote@.service'] : []),
  ];
  const absent = units.filter((unit) => !hasUnit(unit));
  if (absent.length > 0)
    throw new SetupError(`systemd has no ${listed(absent)} on this node: install it, and join again`);
}

function enableResource(name: string): void {
  if (hasUnits() && hasUnit('drbd@.target')) enableAndStart(resourceTarget(name));
  else
    say(
      1,
      `# no systemd unit brings this resource up: after a boot, run 'drbdadm up ${name}'; or see 'udrbd install-units'`,
    );
}

/** Also ends a scrub that it has started. */
export function disableScrubTimer(resource: string): void {
  const timer = scrubTimer(resource);
  if (!hasUnits() || ask('systemctl', 'is-enabled', timer) !== 'enabled') return;
  run('systemctl', 'disable', '--now', timer);
  run('systemctl', 'stop', timer.replace(/timer$/, 'service'));
}

/** On a tiebreaker too: it may be the Primary one day, and then no other node can scrub. */
function setScrubTimer({ name, scrub }: Cluster): void {
  if (scrub === false) disableScrubTimer(name);
  if (scrub !== true) return;
  if (hasUnits() && hasUnit('drbd-scrub@.timer')) enableAndStart(scrubTimer(name));
  else
    say(
      1,
      `# no systemd timer scrubs this resource: run 'udrbd scrub --every 30 ${name}' each night; or see 'udrbd install-units'`,
    );
}

/** The manager starts them from now on. Where the file system is mounted, it has done so. */
function handOver(joining: Joining): void {
  if (isMountedHere(joining)) return;
  for (const unit of joining.cluster.services)
    if (
      ask('systemctl', 'is-active', unit) !== undefined ||
      ask('systemctl', 'is-enabled', unit) === 'enabled'
    )
      run('systemctl', 'disable', '--now', unit);
}

/** Changes nothing; the function that it returns does, once the resource is up. */
export function planServices(joining: Joining): () => void {
  const { cluster, me } = joining;
  const { name, manager, mount } = cluster;
  checkNeeds(joining);
  // A tiebreaker runs no services; Pacemaker needs its vote as well.
  const startManager =
    manager === 'pacemaker'
      ? planPacemaker(joining)
      : manager === 'reactor' && me.disk
        ? planReactor(joining)
        : undefined;
  return () => {
    // Pacemaker brings the resource up itself.
    if (manager !== 'pacemaker') enableResource(name);
    setScrubTimer(cluster);
    if (me.disk !== undefined) {
      if (mount !== undefined && !fs.existsSync(mount)) run('mkdir', '-p', mount);
      handOver(joining);
    }
    startManager?.();
  };
}

/** Who brings the resource up after a boot, and who mounts it: systemd's units, drbd-reactor or Pacemaker. */
import fs from 'node:fs';
import { say } from '../../program/write-line';
import { kindOfTarget } from '../../status/notify/targets';
import { type Cluster, listed, type Manager } from '../cluster';
import { blockDeviceAt } from '../../system/device-files';
import { blockDeviceUnder } from '../../program/file-system-of';
import { SetupError } from '../../command/setup-error';
import { resourceTarget, scrubTimer } from '../../health/systemd-names';
import { type Action, actionIf } from './action';
import { backupActions, hasBackupUnits } from './backup-timer';
import { missingAgent } from './drbd-agent';
import { deviceOf, hasUnits, type Joining } from './joining';
import { mountPointActions } from './mount-point';
import { hasNotifyUnits, notifyActions } from './notify-timer';
import { planPacemaker, type Stage } from './pacemaker';
import { ask, enableAndStart, isActive, isEnabled, isInstalled, run } from '../../command/programs';
import { planReactor } from './reactor';
import { repositoryIn } from '../../command/restic';

/** Programs, and the Debian packages that have them. */
const NEEDED: Readonly<Record<Manager, Readonly<Record<string, string>>>> = {
  pacemaker: {
    corosync: 'corosync',
    pacemakerd: 'pacemaker',
    crm_node: 'pacemaker-cli-utils',
    '/usr/lib/ocf/resource.d/heartbeat/Filesystem': 'resource-agents',
  },
  reactor: { 'drbd-reactor': 'drbd-reactor' },
};

const FILESYSTEM_PACKAGES = { ext4: 'e2fsprogs', xfs: 'xfsprogs', btrfs: 'btrfs-progs' };

const hasUnit = (unit: string): boolean => ask('systemctl', 'cat', unit) !== undefined;

export function isMountedHere({ cluster: { mount }, me }: Joining): boolean {
  const device = blockDeviceAt(deviceOf(me));
  return mount !== undefined && device !== undefined && blockDeviceUnder(mount) === device;
}

function checkNeeds(joining: Joining): void {
  const { cluster, me, leader } = joining;
  const { manager, mount, services, filesystem = 'ext4' } = cluster;
  if (mount !== undefined && (manager === undefined ? me === leader : me.disk !== undefined)) {
    if (process.geteuid?.() !== 0) throw new SetupError(`mounting ${mount} needs root`);
    if (ask('mountpoint', '-q', mount) !== undefined && !isMountedHere(joining))
      throw new SetupError(`another file system is mounted on ${mount}: umount ${mount}`);
  }
  if (manager !== undefined && !hasUnits())
    throw new SetupError(
      `fail-over by ${manager} needs root and systemd, and no UDRBD_ variable in the environment`,
    );
  const programs = {
    ...(mount !== undefined && me === leader && { [`mkfs.${filesystem}`]: FILESYSTEM_PACKAGES[filesystem] }),
    ...(kindOfTarget(cluster.notify ?? '') === 'mail' && { sendmail: 'a mail server or msmtp-mta' }),
    ...(cluster.address !== undefined &&
      me.disk !== undefined && { '/usr/lib/ocf/resource.d/heartbeat/IPaddr2': 'resource-agents' }),
    ...(typeof cluster.backup === 'string' &&
      me.disk !== undefined &&
      (repositoryIn(cluster.backup) === undefined ? { 'qemu-nbd': 'qemu-utils' } : { restic: 'restic' })),
    ...(manager !== undefined && NEEDED[manager]),
  };
  const missing = Object.entries(programs).flatMap(([program, name]) => (isInstalled(program) ? [] : name));
  if (manager === 'pacemaker') missing.push(...missingAgent());
  if (missing.length > 0)
    throw new SetupError(`install ${listed(missing)} on this node, and run the command again`);
  const units = [
    ...(me.disk === undefined ? [] : services),
    ...(manager === 'reactor' ? ['drbd-promote@.service'] : []),
    ...(manager === 'reactor' && cluster.address !== undefined && me.disk !== undefined
      ? ['ocf.rs@.service']
      : []),
  ];
  const absent = units.filter((unit) => !hasUnit(unit));
  if (absent.length > 0)
    throw new SetupError(
      `systemd has no ${listed(absent)} on this node: install it, and run the command again`,
    );
}

const canUse = (unit: string): boolean => hasUnits() && hasUnit(unit);
const isOn = (unit: string): boolean => isEnabled(unit) && isActive(unit);

export function missingUnitNotes({ name, manager, scrub, backup, notify }: Cluster): void {
  if (notify !== undefined && !hasNotifyUnits())
    say(
      1,
      "# no systemd timer reports problems: run 'udrbd notify' each minute on every node; or see 'udrbd install-units'",
    );
  if (manager !== 'pacemaker' && !canUse('drbd@.target'))
    say(
      1,
      `# no systemd unit brings this resource up: after a boot, run 'drbdadm up ${name}'; or see 'udrbd install-units'`,
    );
  if (typeof backup === 'string' && !hasBackupUnits())
    say(
      1,
      `# no systemd timer backs this resource up: run 'udrbd backup --nightly --keep 14 ${name} ${backup}' each night on every node with a disk; or see 'udrbd install-units'`,
    );
  if (scrub === true && !canUse('drbd-scrub@.timer'))
    say(
      1,
      `# no systemd timer scrubs this resource: run 'udrbd scrub --every 30 --repair ${name}' each night; or see 'udrbd install-units'`,
    );
}

const enabling = (template: string, unit: string): Action[] =>
  actionIf(canUse(template) && !isOn(unit), `enable and start ${unit}`, () => enableAndStart(unit));

/** Also ends a scrub that it has started. */
export function disableScrubTimer(resource: string): void {
  const timer = scrubTimer(resource);
  if (!hasUnits() || !isEnabled(timer)) return;
  run('systemctl', 'disable', '--now', timer);
  run('systemctl', 'stop', timer.replace(/timer$/, 'service'));
}

/** On a tiebreaker too: it may be the Primary one day, and then no other node can scrub. */
function scrubActions({ name, scrub }: Cluster): Action[] {
  const timer = scrubTimer(name);
  if (scrub === true) return enabling('drbd-scrub@.timer', timer);
  return actionIf(scrub === false && hasUnits() && isEnabled(timer), `stop and disable ${timer}`, () =>
    disableScrubTimer(name),
  );
}

/** The manager starts them from now on. Where the resource is in use, it has done so. */
function handOver(joining: Joining): Action[] {
  const { name, mount, services } = joining.cluster;
  // In this order: the manager may promote this node and start them at any moment.
  const active = services.filter(isActive);
  const isInUse =
    mount === undefined
      ? active.length > 0 && ask('drbdsetup', 'role', name) === 'Primary'
      : isMountedHere(joining);
  const taken = services.filter((unit) => (!isInUse && active.includes(unit)) || isEnabled(unit));
  return [
    ...(mount === undefined
      ? []
      : actionIf(!fs.existsSync(mount), `make the folder ${mount}`, () => run('mkdir', '-p', mount))),
    ...taken.map((unit) => ({
      text: `${isInUse ? '' : 'stop and '}disable ${unit}, for the manager to start`,
      run: () => run('systemctl', 'disable', ...(isInUse ? [] : ['--now']), unit),
    })),
  ];
}

/** The leader of a `join` may wait long for the others. Its applications keep their files until it makes the file system. */
function protectMountPoint({ cluster, me, leader, isByHand }: Joining, { isStarting }: Stage): Action[] {
  const waits = isByHand === true && me === leader && isStarting;
  return waits || me.disk === undefined ? [] : mountPointActions(cluster);
}

/** What is to be done once the resource is up. */
export function planServices(joining: Joining, stage: Stage & { isMoved: boolean }): Action[] {
  const { cluster, me } = joining;
  const { name, manager } = cluster;
  checkNeeds(joining);
  return [
    // Pacemaker brings the resource up itself.
    ...(manager === 'pacemaker' ? [] : enabling('drbd@.target', resourceTarget(name))),
    ...scrubActions(cluster),
    ...backupActions(joining),
    ...notifyActions(cluster),
    // A tiebreaker runs no services; Pacemaker needs its vote as well.
    ...(me.disk === undefined ? [] : handOver(joining)),
    ...protectMountPoint(joining, stage),
    ...(manager === 'pacemaker' ? planPacemaker(joining, stage) : []),
    ...(manager === 'reactor' && me.disk !== undefined ? planReactor(joining) : []),
  ];
}

/** Looks at this machine for the `Duties` of its resources: their files, systemd, the mounts and the records. */
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import { notesIn } from '../config/file-of-init';
import { type LoadResult } from '../config/load-types';
import { type Resource } from '../config/model';
import { readBackupRecords } from '../host-files/backup-records';
import { runDirectoryPath } from '../host-files/run-directory';
import { isServiceOfSystemd } from '../channel/start-service';
import { type HostState } from '../diagnosis/host-state';
import { runNow } from '../program/run-to-end';
import { deviceBelow } from '../program/file-system-of';
import { fromBytes } from '../language/characters';
import { blockDeviceAt } from '../system/device-files';
import { type Mount, readMounts } from '../system/mount-table';
import { type MountedVolume, mountOptions, type NodeState, type UnitState, type Wanted } from './duties';
import { drainedFile, readNotified } from './state-files';
import { backupTimer, NOTIFY_TIMER, resourceTarget, scrubTimer, servicesTarget } from './systemd-names';

/** The values of one kind of `# udrbd:` comment in the file of a resource. */
export function notesOf({ sources }: LoadResult, resource: Resource): (key: string) => string[] {
  const file = resource.origin.file;
  const text =
    resource.maxPeers === undefined ? '' : (sources.get(file) ?? sources.get(realPath(file)) ?? '');
  const notes = notesIn(fromBytes(text));
  return (wanted) => notes.flatMap(([key, value]) => (key === wanted ? value : []));
}

function realPath(file: string): string {
  try {
    return fs.realpathSync(Buffer.from(file, 'latin1'), 'latin1');
  } catch {
    return file;
  }
}

function wantedOf(loaded: LoadResult, resource: Resource): Wanted {
  const notes = notesOf(loaded, resource);
  const file = fromBytes(resource.origin.file);
  return {
    manager: notes('manager')[0],
    mount: notes('mount')[0],
    mountOptions: mountOptions(notes('filesystem')[0], notes('thin')[0] === 'yes'),
    services: notes('service'),
    address: notes('address')[0]?.split('/')[0],
    backup: notes('backup').find((folder) => folder !== 'no'),
    scrub: notes('scrub')[0] === 'yes',
    notify: notes('notify').length > 0,
    since: Math.floor(fs.statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? Date.now()),
  };
}

/** Any of them may bring up a resource that `udrbd init` did not write. */
export const STARTERS = [
  'drbd.service',
  'pacemaker.service',
  'drbd-reactor.service',
  'linstor-satellite.service',
];

const unitsOf = (name: string, { services, backup, scrub, notify }: Wanted): string[] => [
  ...STARTERS,
  resourceTarget(name),
  ...services,
  servicesTarget(name),
  ...(backup === undefined ? [] : [backupTimer(name)]),
  ...(scrub ? [scrubTimer(name)] : []),
  ...(notify ? [NOTIFY_TIMER] : []),
];

/** Undefined if systemd does not answer. */
function askSystemd(units: readonly string[]): ReadonlyMap<string, UnitState> | undefined {
  const show = ['systemctl', 'show', '--property=ActiveState,UnitFileState', '--', ...units];
  const blocks = runNow(show, { timeout: 30_000 }).stdout.split('\n\n');
  if (blocks.length !== units.length) return undefined;
  const stateIn = (block = ''): UnitState => ({
    active: /^ActiveState=(.*)/m.exec(block)?.[1] ?? '',
    enabled: /^UnitFileState=(.*)/m.exec(block)?.[1] ?? '',
  });
  return new Map(units.map((unit, index) => [unit, stateIn(blocks[index])]));
}

/** `MAJOR:MINOR` of each of its block devices. */
export const deviceNumbers = ({ facts }: HostState): string[] =>
  (facts?.volumes ?? []).flatMap(({ blockDevice }) => (blockDevice && blockDeviceAt(blockDevice.node)) ?? []);

function mounted({ point, options }: Mount, { resource }: HostState): MountedVolume {
  const mount = { point, isReadOnly: options.includes('ro') };
  const info = resource?.info;
  // A file system whose I/O waits could hold up whoever asks it.
  if (info === undefined || info.suspUser || info.suspQuorum || info.suspNoData || info.suspFencing)
    return mount;
  try {
    const { bsize, blocks, bfree, bavail } = fs.statfsSync(point);
    return { ...mount, total: blocks * bsize, used: (blocks - bfree) * bsize, free: bavail * bsize };
  } catch {
    return mount;
  }
}

function hasAddress(address: string | undefined): boolean {
  if (address === undefined || net.isIP(address) === 0) return false;
  const plain = new net.SocketAddress({ address, family: net.isIPv6(address) ? 'ipv6' : 'ipv4' }).address;
  return Object.values(os.networkInterfaces()).some((all) => all?.some((one) => one.address === plain));
}

/** `configured`: by name. */
export async function withDuties(
  states: readonly HostState[],
  loaded: LoadResult,
  configured: ReadonlyMap<string, Resource>,
  env: NodeJS.ProcessEnv,
): Promise<readonly NodeState[]> {
  const directory = runDirectoryPath(env);
  const wishes = new Map(
    states.flatMap(({ name }) => {
      const resource = configured.get(name);
      return resource === undefined ? [] : [[name, wantedOf(loaded, resource)] as const];
    }),
  );
  const allUnits = [...new Set([...wishes].flatMap(([name, wanted]) => unitsOf(name, wanted)))];
  // The variables that say how to reach other hosts do not make this one a host of its own.
  const own = Object.fromEntries(Object.entries(env).filter(([name]) => !/^UDRBD_(SSH|REMOTE_)/.test(name)));
  const units = allUnits.length > 0 && isServiceOfSystemd(directory, own) ? askSystemd(allUnits) : undefined;
  const mounts = Map.groupBy(fs.existsSync('/proc/self') ? readMounts() : [], (one) => deviceBelow(one));
  const [backups, notified] = [await readBackupRecords(directory), readNotified(directory)];
  const isDrained = fs.existsSync(drainedFile(directory));
  return states.map((state) => {
    const { name } = state;
    const wanted = wishes.get(name);
    if (wanted === undefined) return state;
    const times = (state.configured?.volumes ?? []).flatMap(({ volume }) => backups.last(name, volume) ?? []);
    const ownUnits = unitsOf(name, wanted).map((unit) => [unit, units?.get(unit)]);
    const duties = {
      wanted,
      units: units && (Object.fromEntries(ownUnits) as Record<string, UnitState>),
      mounts: deviceNumbers(state).flatMap(
        (device) => mounts.get(device)?.map((one) => mounted(one, state)) ?? [],
      ),
      hasAddress: hasAddress(wanted.address),
      backupAt: times.length === 0 ? undefined : Math.min(...times),
      backupsSince: backups.expectedSince(name),
      isDrained,
      notified: notified.get(name),
    };
    return { ...state, duties };
  });
}

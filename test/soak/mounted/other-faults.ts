/** Faults and operations that three nodes survive without an I/O error, one at a time. */
import fs from 'node:fs';
import path from 'node:path';
import { changeDisks, type DiskChange } from '../../../src/lab/disk-failures';
import { disksOf, type LabHost } from '../../../src/lab/lab-host';
import { between, type Change, changeDirection, cut, heal } from '../../../src/lab/links';
import { killHost, powerOff, startHost } from '../../../src/lab/power';
import { lookAgain } from '../../../src/lab/tell-daemon';
import { type RandomStream } from '../../../src/simulation/world/random-stream';
import { until } from '../../until';
import { type MountedCluster, PATIENCE } from './mounted-cluster';

export interface OtherFault {
  readonly kind: string;
  readonly host?: LabHost;
  /** Its daemon is not restarted meanwhile. */
  readonly spared?: LabHost | undefined;
  begin(): Promise<unknown>;
  end(): Promise<unknown>;
}

const nothing = (): Promise<void> => Promise.resolve();

function absences(cluster: MountedCluster, host: LabHost): OtherFault[] {
  const { lab } = cluster;
  const end = (): Promise<void> => startHost(lab, host);
  const links = async (change: Change): Promise<void> => {
    const others = lab.hosts.filter((other) => other !== host);
    for (const direction of between([host], others)) changeDirection(direction, change);
    await lookAgain(lab.hosts);
  };
  const adjust = (): Promise<string> => cluster.run(host, 'drbdadm', 'adjust', 'r0');
  // The Primary refuses while it resyncs the other disk, which the last round may have left due.
  const down = async (): Promise<boolean> => {
    const { exitCode, stderr } = await cluster.ask(host, 'drbdadm', 'down', 'r0');
    if (exitCode !== 0) expect(stderr).toContain('refused by peer');
    return exitCode === 0;
  };
  return [
    { kind: 'killed', host, spared: host, begin: () => killHost(host), end },
    { kind: 'powered-off', host, spared: host, begin: () => powerOff(lab, [host]), end },
    { kind: 'taken-down', host, spared: host, begin: () => until('down', down), end: adjust },
    { kind: 'cut-off', host, begin: () => links(cut), end: () => links(heal) },
  ];
}

function diskFaults(cluster: MountedCluster, host: LabHost, random: RandomStream): OtherFault[] {
  const disk = (change: DiskChange, delay = 0): Promise<void> => {
    changeDisks(host, change, [{ file: fs.realpathSync(cluster.diskOf(host)) }], delay);
    return lookAgain([host]);
  };
  const isDetached = async (): Promise<boolean> =>
    (await cluster.ask(host, 'drbdsetup', 'dstate', '0')).stdout.startsWith('Diskless');
  const replace = async (): Promise<void> => {
    await until(`${host.name} detaches`, isDetached, PATIENCE);
    await disk('mend');
    await cluster.run(host, 'drbdadm', 'attach', 'r0');
  };
  const delay = random.pick([30, 150, 400]);

  return [
    { kind: 'slow-disk', host, begin: () => disk('slow', delay), end: () => disk('mend') },
    { kind: 'hanging-disk', host, begin: () => disk('slow', 3_600_000), end: replace },
    { kind: 'failing-disk', host, begin: () => disk('fail-writes'), end: replace },
  ];
}

/** The disks grow first, and the device at the end. */
function growth(cluster: MountedCluster, primary: LabHost): OtherFault {
  const begin = async (): Promise<void> => {
    for (const file of cluster.withDisks.flatMap(disksOf))
      await fs.promises.truncate(file, fs.statSync(file).size + (4 << 20));
  };
  const end = async (): Promise<void> => {
    await cluster.becomeHealthy();
    await cluster.run(primary, 'drbdadm', 'resize', 'r0');
  };
  return { kind: 'grown-disks', begin, end };
}

/** Slowed down so that it lasts, whichever peer is its source. */
function resync(cluster: MountedCluster, host: LabHost): OtherFault {
  const options = (...words: string[]): Promise<unknown> =>
    cluster.run(host, 'drbdadm', 'peer-device-options', ...words, 'r0');
  const begin = async (): Promise<void> => {
    await options('--c-min-rate=0', '--c-plan-ahead=0', '--resync-rate=2M');
    // Bits that the round before has left may be being resynced just now.
    const isAccepted = async (): Promise<boolean> =>
      (await cluster.ask(host, 'drbdadm', 'invalidate', 'r0')).exitCode === 0;
    await until(`${host.name} can be invalidated`, isAccepted, PATIENCE);
  };
  const end = async (): Promise<void> => {
    await options('--c-min-rate=0');
    await cluster.becomeHealthy();
    await options();
  };
  return { kind: 'resync', host, begin, end };
}

function proxyRestart(cluster: MountedCluster, host: LabHost): OtherFault {
  const begin = async (): Promise<void> => {
    const pid = await fs.promises.readFile(path.join(host.runDirectory, 'drbd-proxy.pid'), 'latin1');
    process.kill(Number(pid), 'SIGKILL');
  };
  return { kind: 'killed-proxy', host, begin, end: () => cluster.run(host, 'drbdadm', 'proxy-up', 'r0') };
}

export function otherFaults(cluster: MountedCluster, primary: LabHost, random: RandomStream): OtherFault[] {
  const secondaries = cluster.lab.hosts.filter((host) => host !== primary);
  return [
    { kind: 'none', begin: nothing, end: nothing },
    growth(cluster, primary),
    ...secondaries.flatMap((host) => absences(cluster, host)),
    ...cluster.withDisks.flatMap((host) => diskFaults(cluster, host, random)),
    ...cluster.withDisks.filter((host) => host !== primary).map((host) => resync(cluster, host)),
    ...(cluster.layout.hasProxies === true ? secondaries.map((host) => proxyRestart(cluster, host)) : []),
  ];
}

/** Hosts of a lab that crash, freeze, lose their power and come back. */
import { broughtBack } from '../host-files/brought-back';
import { hostState, killPrograms, killSupervisor, markOff, signalHost } from './daemons';
import { askDaemon, drbdadm, startDaemons } from './in-this-process';
import { type Lab, LabError, startCommands } from './lab';
import { type LabHost } from './lab-host';
import { changePower } from './links';
import { lookAgain, tell } from './tell-daemon';

const peersOf = (lab: Lab, host: LabHost): readonly LabHost[] =>
  lab.hosts.filter(({ name }) => name !== host.name);

/** The daemon dies; what it has written is in the page cache, and its connections end. */
export async function killHost(host: LabHost): Promise<void> {
  markOff(host, true);
  await killPrograms(host);
}

/** Nobody hears of it, and the disks hold what they held at the last flush. */
export async function powerOff(lab: Lab, hosts: readonly LabHost[]): Promise<void> {
  for (const host of hosts) {
    changePower(host, peersOf(lab, host), true);
    markOff(host, true);
  }
  await lookAgain(lab.hosts);
  await Promise.all(
    hosts.map(async (host) => {
      const told = tell(host, 'power-off');
      signalHost(host, 'SIGCONT');
      await told;
      await killPrograms(host);
      await killSupervisor(host);
    }),
  );
}

export function stopHost(host: LabHost): void {
  if (hostState(host) !== 'up') throw new LabError(`${host.name} is not running.`);
  signalHost(host, 'SIGSTOP');
}
/** Links and disks may have changed while it was stopped. */
export async function continueHost(host: LabHost): Promise<void> {
  if (hostState(host) !== 'stopped') throw new LabError(`${host.name} is not stopped.`);
  signalHost(host, 'SIGCONT');
  await tell(host, 'look');
}

/** As a machine boots: everything comes up, and peers notice that their old connections are void. */
export async function startHost(lab: Lab, host: LabHost): Promise<void> {
  if (hostState(host) === 'stopped')
    throw new LabError(`${host.name} is stopped: 'udrbd lab continue ${host.name}' resumes it.`);
  const isUp = hostState(host) === 'up' && (await askDaemon(lab, host, 'status')).stdout.includes('role:');
  // After a `kill -9` the supervisor may have been faster.
  if (isUp && broughtBack(host.runDirectory).length === 0)
    throw new LabError(
      `${host.name} is up already: run 'drbdadm adjust all' there to bring up missing resources.`,
    );
  const peers = peersOf(lab, host);
  changePower(host, peers, false);
  await lookAgain(peers);
  markOff(host, false);
  // On a busy machine the start of a daemon can take longer than drbdadm waits for its first command.
  await startDaemons({ ...lab, hosts: [host] });
  // The daemon itself brings back the resources whose block devices are open, with a smaller resync than `up`.
  const isPartlyUp = (await askDaemon(lab, host, 'status')).stdout.includes('role:');
  for (const wanted of startCommands(lab, host)) {
    const command = wanted === 'up' && isPartlyUp ? 'adjust' : wanted;
    const { exitCode, stdout, stderr } = await drbdadm(lab, host, command, 'all');
    if (exitCode !== 0)
      throw new LabError(
        `${host.name} does not come up: 'drbdadm ${command} all' failed (${exitCode}):\n${stderr}${stdout}`,
      );
  }
}

/** Up to three faults at random moments, and their ends in any order. */
import { hostState } from '../../src/lab/daemons';
import { changeDisks } from '../../src/lab/disk-failures';
import { drbdadm } from '../../src/lab/in-this-process';
import { disksOf, type LabHost } from '../../src/lab/lab-host';
import { between, type Change, changeDirection, cut, heal } from '../../src/lab/links';
import { killHost, powerOff, startHost } from '../../src/lab/power';
import { lookAgain } from '../../src/lab/tell-daemon';
import { pause } from '../until';
import { type Surroundings } from './promoter';

const MOST_FAULTS = 3;

interface Fault {
  /** A host, a disk or a link has one fault at a time. */
  readonly hits: string;
  readonly name: string;
  begin(): Promise<unknown>;
  end(): Promise<unknown>;
}

/** A refusal is not in the daemon's log. */
export async function attach({ lab, log }: Surroundings, host: LabHost): Promise<void> {
  const { exitCode, stderr } = await drbdadm(lab, host, 'attach', 'r0');
  if (exitCode !== 0)
    log(`${host.name}: attach ends with ${exitCode}: ${stderr.trim().replaceAll('\n', ' ')}`);
}

function faultsOf(around: Surroundings): Fault[] {
  const { lab, log } = around;
  const link = async (one: LabHost, two: LabHost, change: Change): Promise<void> => {
    for (const direction of between([one], [two])) changeDirection(direction, change);
    await lookAgain([one, two]);
  };
  const disk = (host: LabHost, change: 'fail-writes' | 'mend'): Promise<void> => {
    changeDisks(host, change, undefined, 0);
    return lookAgain([host]);
  };
  return lab.hosts.flatMap((host, index): Fault[] => {
    const { name } = host;
    // With a disk that fails, `up` ends before it connects.
    const end = (): Promise<unknown> =>
      startHost(lab, host).catch((error: unknown) => {
        log(String(error));
        return drbdadm(lab, host, 'connect', 'r0');
      });
    const mend = async (): Promise<void> => {
      await disk(host, 'mend');
      if (hostState(host) === 'up') await attach(around, host);
    };
    return [
      { hits: name, name: `kill ${name}`, begin: () => killHost(host), end },
      { hits: name, name: `power-off ${name}`, begin: () => powerOff(lab, [host]), end },
      ...disksOf(host).map((hits) => ({
        hits,
        name: `disk ${name} fail-writes`,
        begin: () => disk(host, 'fail-writes'),
        end: mend,
      })),
      ...lab.hosts.slice(index + 1).map((peer) => ({
        hits: `${name} ${peer.name}`,
        name: `cut ${name} ${peer.name}`,
        begin: () => link(host, peer, cut),
        end: () => link(host, peer, heal),
      })),
    ];
  });
}

/** Returns the number of faults. None is in force afterwards. */
export async function playFaults(around: Surroundings): Promise<number> {
  const { random, log } = around;
  const all = faultsOf(around);
  const inForce = new Set<Fault>();
  const count = random.between(1, MOST_FAULTS);
  for (let left = count; left > 0 || inForce.size > 0;) {
    // Within the handshake that the last step has set off, before a timeout, or after it.
    await pause(random.below(random.pick([30, 1000, 6000])));
    if (left > 0 && (inForce.size === 0 || random.chance(0.65))) {
      const fault = random.pick(all.filter(({ hits }) => ![...inForce].some((other) => other.hits === hits)));
      log(fault.name);
      inForce.add(fault);
      left--;
      await fault.begin();
    } else {
      const fault = random.pick([...inForce]);
      log(`end of: ${fault.name}`);
      inForce.delete(fault);
      await fault.end();
    }
    around.blocks.moveWindow();
  }
  return count;
}

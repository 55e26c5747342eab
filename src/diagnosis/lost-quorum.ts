/** Why a host has no quorum: hosts are missing, or those that are there cannot give it. */
import { hostsWithoutConnection } from './configuration-drift';
import { votesNeeded } from '../contract/quorum';
import { DiskState, diskStateName } from '../contract/states';
import { type Case, isConnected, listed, peerName } from './finding';

interface Voter {
  readonly name: string;
  readonly isHere: boolean;
  readonly disk: DiskState;
}

/** Hosts that should have a disk for the volume. */
function votersOf({ host, resource }: Case, volume: number): readonly Voter[] {
  const own = resource.devices.map(({ volume, info }) => ({ volume, info, name: host, isHere: true }));
  const peers = resource.connections.flatMap((connection) =>
    connection.peerDevices.map((one) => ({
      ...one,
      name: peerName(connection),
      isHere: isConnected(connection),
    })),
  );
  return [...own, ...peers]
    .filter((one) => one.volume === volume && one.info.intentionalDiskless !== true)
    .map(({ name, isHere, info }) => ({ name, isHere, disk: info.disk }));
}

export const missingPeers = ({ resource }: Case): readonly string[] =>
  resource.connections.filter((one) => !isConnected(one)).map(peerName);

export function quorumCause(subject: Case): string {
  const { options, devices } = subject.resource;
  const voters = votersOf(subject, devices.find(({ info }) => !info.hasQuorum)?.volume ?? 0);
  const here = voters.filter(({ isHere }) => isHere);
  // The options of a kernel module's report are not read.
  const votes = votesNeeded(options.quorum ?? 'majority', voters.length);
  const copies = votesNeeded(options['quorum-minimum-redundancy'] ?? 'off', voters.length);
  const wanted = Math.max(votes, copies);
  const [missing, unnamed] = [missingPeers(subject), hostsWithoutConnection(subject)];
  if (unnamed.length > 0) return `Too few hosts are connected for quorum: ${unnamed.join(', ')} missing.`;
  if (wanted > voters.length)
    return `The options ask for ${wanted} hosts with a disk for quorum, and only ${voters.length} are set up on this host.`;
  if (here.length < wanted) {
    const hasLeft = ({ isHere, disk }: (typeof voters)[number]): boolean =>
      isHere || disk === DiskState.Outdated;
    const isLastNode = missing.length === subject.resource.connections.length && voters.every(hasLeft);
    const why = isLastNode
      ? ' They had left as Outdated, but a host that has just booted counts on that only once it has met another host.'
      : '';
    return `Too few hosts are connected for quorum: ${missing.join(', ')} missing.${why}`;
  }
  const bad = here
    .filter(({ disk }) => disk !== DiskState.UpToDate)
    .map(({ name, disk }) => `${name} is ${diskStateName(disk)}`);
  if (bad.length > 0) {
    const option = here.length - bad.length < copies ? ` (quorum-minimum-redundancy asks for ${copies})` : '';
    return `Enough hosts are connected, but too few have an UpToDate disk${option}: ${listed(bad)}.`;
  }
  return 'Enough of the configured hosts are connected, and still there is no quorum: another Primary has taken over, no peer has quorum itself, or a removed host still votes.';
}

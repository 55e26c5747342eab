/** The disks of a volume as a scrub on this node sees them, and whether it can judge them from here. */
import { Role } from '../../control/contract/states';
import { listed } from '../../control/diagnosis/finding';
import { upToDateBacking, upToDatePeers } from '../../engine/data/reads/copies';
import {
  isConnected,
  isOrBecomesSyncSource,
  isOrBecomesSyncTarget,
  isPausedSync,
  isVerify,
} from '../../engine/facts/derived';
import { type Connection, type Device, type PeerDevice, wantsBitmap } from '../../engine/model/objects';
import { UUID_FLAG } from '../../wire/uuids110';

export const ownName = ({ resource }: Device): string => resource.host.settings.nodeName;
export const nameOf = ({ name, peerNodeId }: Connection): string => name || `node ${peerNodeId}`;

export const comparedHosts = (device: Device): string[] =>
  [
    ...(upToDateBacking(device) === undefined ? [] : [ownName(device)]),
    ...upToDatePeers(device).map(({ connection }) => nameOf(connection)),
  ].sort();

/** All that are meant to have a disk. */
export const diskfulHosts = (device: Device): string[] => [
  ...new Set([
    ...comparedHosts(device),
    ...(device.options.intentionalDiskless ? [] : [ownName(device)]),
    ...device.peerDevices.filter(wantsBitmap).map(({ connection }) => nameOf(connection)),
  ]),
];

export const otherPrimaries = ({ peerDevices }: Device): PeerDevice[] =>
  peerDevices.filter(({ connection }) => connection.now.peerRole === Role.Primary);

/** Else a kernel module, or our first release. */
export const takesPieces = ({ connection, uuids }: PeerDevice): boolean =>
  connection.capabilities.hasBlockIds && ((uuids?.flags ?? 0n) & UUID_FLAG.VERIFIES_PIECES) !== 0n;

/** What ends by itself, and is worth waiting for. */
export function runningCopy({ peerDevices }: Device): string | undefined {
  for (const { now, connection } of peerDevices) {
    if (isVerify(now.repl)) return `the verify with ${nameOf(connection)}`;
    if ((isOrBecomesSyncSource(now.repl) || isOrBecomesSyncTarget(now.repl)) && !isPausedSync(now.repl))
      return `the resync with ${nameOf(connection)}`;
  }
  return undefined;
}

/** To tell damage from a write on its way, a node has to see every write, and to be able to ask the writer. */
export function whyNotHere(device: Device): string | undefined {
  const compared = comparedHosts(device);
  const primaries = otherPrimaries(device).map(({ connection }) => nameOf(connection));
  const own = ownName(device);
  if (compared.length < 2) {
    const others = diskfulHosts(device).filter((host) => !compared.includes(host));
    const cause = others.length === 0 ? 'the volume has only one' : `${listed(others)} cannot be compared`;
    return `it takes two connected UpToDate disks, and ${cause}: see 'drbdadm status'`;
  }
  const diskless = primaries.find((host) => !compared.includes(host));
  if (diskless !== undefined) return `the Primary has no UpToDate disk: run it there, on ${diskless}`;
  if (device.resource.now.role === Role.Primary || compared.includes(own)) return undefined;
  return `${own} has no UpToDate disk: run it on ${primaries[0] ?? compared[0]}`;
}

/** Milliseconds for which a Primary that we have lost may still write to the others, before we are told that we are Outdated. */
export function lostPrimaryDoubt(device: Device): number {
  const { resource } = device;
  if (resource.now.role === Role.Primary || otherPrimaries(device).length > 0) return 0;
  const lost = resource.connections.filter((one) => !isConnected(one) && one.lastPeerRole === Role.Primary);
  return Math.max(0, ...lost.map(({ options }) => 1000 * options.pingInt + 300 * options.pingTimeout + 1000));
}

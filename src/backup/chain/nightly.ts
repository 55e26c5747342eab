/** `--nightly`: the job runs on every node, and one of them adds to the chain that they share. */
import fs from 'node:fs';
import path from 'node:path';
import { type ConnectionSnapshot } from '../../contract/snapshot';
import { DiskState } from '../../contract/states';
import { isConnected, peerName } from '../../diagnosis/finding';
import { say } from '../../program/write-line';
import { ask } from '../../command/programs';
import { syncFolder } from '../stable-files';
import { type Subject } from '../../command/subject';
import { Chain } from './chain';

/** Milliseconds: after which a node that is well, and has not written, has missed a night; that systemd may wait for the storage. */
const [MISSED_A_NIGHT, LONGEST_START] = [36 * 3_600_000, 600_000];

/** The backup is left to another node. `time`: of the chain's latest point. */
export class NotOurTurn extends Error {
  constructor(
    reason: string,
    readonly time: number,
  ) {
    super(reason);
  }
}

export const sharedChainIn = (folder: string, { resource }: Subject): string =>
  path.join(folder, resource.name, 'all-nodes');

const ownName = (shared: string, { host }: Subject): string => path.join(path.dirname(shared), host);

/** Version 0.2 kept a chain for each node. The first node's becomes the shared one, and the others are put aside. */
export function adoptOwnChain(shared: string, subject: Subject): void {
  const own = ownName(shared, subject);
  if (fs.lstatSync(own, { throwIfNoEntry: false })?.isDirectory() !== true) return;
  if (new Chain(own).files().length === 0) return;
  const to = fs.existsSync(shared) ? `${own}.before-0.3` : shared;
  fs.renameSync(own, to);
  syncFolder(path.dirname(own));
  say(2, `The nodes share one chain now: ${own} has become ${to}.`);
}

/** So that FOLDER/RESOURCE/NODE names the current chain on every node. */
export function linkOwnName(shared: string, subject: Subject): void {
  try {
    fs.symlinkSync(path.basename(shared), ownName(shared, subject));
  } catch {
    // It exists, or the storage has no links.
  }
}

/** `systemctl start drbd-backup@RESOURCE` asks for a backup now, whoever's turn it is. The unit names its timer. */
export function isStartedByHand(): boolean {
  const timer = process.env['UDRBD_BACKUP_TIMER'];
  if (timer === undefined) return false;
  const timeOf = (unit: string, property: string): number =>
    Date.parse(
      ask('env', 'TZ=UTC', 'LC_ALL=C', 'systemctl', 'show', '--value', '-p', property, unit) ?? '',
    ) || 0;
  const fired = timeOf(timer, 'LastTriggerUSec');
  const ended = timeOf(timer.replace(/timer$/, 'service'), 'InactiveEnterTimestamp');
  return fired <= ended || Date.now() - fired > LONGEST_START;
}

interface Last {
  readonly host: string;
  readonly time: string;
  readonly isSound: boolean;
}

/** The node that took the last backup goes on while it can: it alone knows what has changed since. Throws `NotOurTurn`. */
export function requireOurTurn({ resource }: Subject, last: Last | undefined): void {
  if (last === undefined || !last.isSound) return;
  const isFit = (peer: ConnectionSnapshot): boolean =>
    isConnected(peer) && peer.peerDevices.every(({ info }) => info.disk === DiskState.UpToDate);
  const time = Date.parse(last.time);
  if (Math.abs(Date.now() - time) > MISSED_A_NIGHT) return;
  if (resource.connections.some((peer) => peerName(peer) === last.host && isFit(peer)))
    throw new NotOurTurn(`${last.host} takes the nightly backups of ${resource.name}`, time);
}

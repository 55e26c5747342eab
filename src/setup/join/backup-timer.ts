/** The timer of `udrbd init --backup`. It runs on each node with a disk, and one of them takes the backup (backup/chain/nightly.ts). */
import fs from 'node:fs';
import { areBackupsExpected, expectBackups, forgetBackups } from '../../host-files/backup-records';
import { runDirectoryPath } from '../../host-files/run-directory';
import { backupTimer } from '../../health/systemd-names';
import { type Action, actionIf } from './action';
import { hasUnits, type Joining } from './joining';
import { ask, enableAndStart, isActive, isEnabled, run } from '../../command/programs';
import { hasContent, putFile, removeDropIn } from './put-file';
import { hasPassword, repositoryIn, Restic, resticSettings, settingsFile } from '../../command/restic';
import { SetupError } from '../../command/setup-error';
import { errorText } from '../../program/system-error';
import { type Cluster } from '../cluster';

const serviceOf = (resource: string): string => backupTimer(resource).replace(/timer$/, 'service');
const folderFile = (resource: string): string => `/etc/systemd/system/${serviceOf(resource)}.d/folder.conf`;

export const hasBackupUnits = (): boolean =>
  hasUnits() && ask('systemctl', 'cat', 'drbd-backup@.timer') !== undefined;

/** The backups stay. */
export function disableBackupTimer(resource: string): void {
  forgetBackups(runDirectoryPath(process.env), resource);
  if (!hasUnits()) return;
  if (isEnabled(backupTimer(resource))) {
    run('systemctl', 'disable', '--now', backupTimer(resource));
    run('systemctl', 'stop', serviceOf(resource));
  }
  removeDropIn(folderFile(resource));
}

/** So that a wrong password shows now, and not in the night. */
export async function checkRepository({ backup }: Cluster): Promise<void> {
  const repository = repositoryIn(backup || '');
  if (repository === undefined) return;
  if (!hasPassword(resticSettings()))
    throw new SetupError(
      `the nightly backup needs ${settingsFile()} on this node, with RESTIC_PASSWORD=... and the keys of the storage. Keep a copy outside the cluster: without it, no backup can be restored.`,
    );
  await new Restic(repository).run('cat', '--no-lock', 'config').catch((error: unknown) => {
    throw new SetupError(
      `cannot open ${backup}: ${errorText(error)}\nCheck ${settingsFile()}. If the repository is new, create it: (set -a; . ${settingsFile()}; restic --repo ${repository} init)`,
    );
  });
}

/** Also without systemd: the user's own job is then expected to take them. */
export function backupActions(joining: Joining): Action[] {
  const { name, backup } = joining.cluster;
  const directory = runDirectoryPath(process.env);
  const isWanted = typeof backup === 'string' && joining.me.disk !== undefined;
  const isExpected = areBackupsExpected(directory, name);
  return [
    ...timerActions(joining),
    ...actionIf(isWanted && !isExpected, 'expect a backup each night', () => expectBackups(directory, name)),
    ...actionIf(backup === false && isExpected, 'expect no more backups', () =>
      forgetBackups(directory, name),
    ),
  ];
}

function timerActions({ cluster: { name, backup }, me }: Joining): Action[] {
  if (backup === undefined || !hasBackupUnits()) return [];
  const [timer, file] = [backupTimer(name), folderFile(name)];
  if (backup === false || me.disk === undefined)
    return actionIf(isEnabled(timer) || fs.existsSync(file), `stop and disable ${timer}`, () =>
      disableBackupTimer(name),
    );
  const folder = repositoryIn(backup) ?? backup;
  const needs = folder.startsWith('/')
    ? `RequiresMountsFor=${folder}`
    : 'Wants=network-online.target\nAfter=network-online.target';
  const text = `[Unit]\n${needs}\n\n[Service]\nEnvironment=FOLDER=${backup}\n`;
  return [
    ...actionIf(!hasContent(file, text), `write ${file}`, () => {
      putFile(file, text, 0o644);
      run('systemctl', 'daemon-reload');
    }),
    ...actionIf(!isEnabled(timer) || !isActive(timer), `enable and start ${timer}`, () =>
      enableAndStart(timer),
    ),
  ];
}

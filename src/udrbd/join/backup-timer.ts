/** The timer of `udrbd init --backup`. It runs on each node with a disk, and one of them takes the backup (backup/chain/nightly.ts). */
import fs from 'node:fs';
import path from 'node:path';
import { forgetBackups } from '../../control/channel/backup-records';
import { runDirectoryPath } from '../../control/channel/run-directory';
import { backupTimer } from '../systemd-names';
import { type Action, actionIf } from './action';
import { hasUnits, type Joining } from './joining';
import { ask, enableAndStart, isActive, isEnabled, run } from './programs';
import { hasContent, putFile, removeFiles } from './put-file';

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
  removeFiles(folderFile(resource));
  const folder = path.dirname(folderFile(resource));
  if (fs.existsSync(folder) && fs.readdirSync(folder).length === 0) fs.rmdirSync(folder);
}

export function backupActions({ cluster: { name, backup }, me }: Joining): Action[] {
  if (backup === undefined || !hasBackupUnits()) return [];
  const [timer, file] = [backupTimer(name), folderFile(name)];
  if (backup === false || me.disk === undefined)
    return actionIf(isEnabled(timer) || fs.existsSync(file), `stop and disable ${timer}`, () =>
      disableBackupTimer(name),
    );
  const text = `[Unit]\nRequiresMountsFor=${backup}\n\n[Service]\nEnvironment=FOLDER=${backup}\n`;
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

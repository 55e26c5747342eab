/** `udrbd install-units`: for an installation by npm or from the tar archive, what the Debian package puts in place for systemd and udev. */
import fs from 'node:fs';
import path from 'node:path';
import { Command } from 'commander';
import { nodeFolders } from '../program/node-folder';
import { programDirectory } from '../lab/lab-host';
import { isInstalled, run } from '../command/programs';
import { putFile, readIfThere, removeFiles } from '../setup/join/put-file';
import { SetupError } from '../command/setup-error';

const MARK = "# Written by 'udrbd install-units'.\n";
const SHIM = '/usr/lib/drbd/scripts/drbd-service-shim.sh';
const SYSTEM_PATH = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin'];

/** By the place where they belong. Units in /etc take precedence over those of drbd-utils. */
function systemFiles(): ReadonlyMap<string, string> {
  const bin = programDirectory();
  const packaging = path.join(bin, '../packaging');
  if (!fs.existsSync(packaging))
    throw new SetupError('the package of this installation has put the units in place');
  for (const folder of [bin, ...nodeFolders()])
    if (!/^[\w@+./-]+$/.test(folder))
      throw new SetupError(`a unit cannot name ${folder}: install udrbd and Node.js in a plain path`);
  const searchPath = [...new Set([bin, ...nodeFolders(), ...SYSTEM_PATH])].join(':');
  const placed = (name: string): string =>
    fs
      .readFileSync(path.join(packaging, name), 'utf8')
      .replace(/\/usr\/bin\/(?=u?drbd)/g, `${bin}/`)
      .replace(/^\[Service\]\n/m, `$&Environment=PATH=${searchPath}\n`)
      .replace(/^#!.*\n/, `$&PATH=${searchPath}\n`) + MARK;
  // A daemon without root is set up by hand (docs/install.md).
  const units = fs.readdirSync(path.join(packaging, 'systemd')).filter((name) => !name.includes('files'));
  return new Map([
    ...units.map((name) => [`/etc/systemd/system/${name}`, placed(`systemd/${name}`)] as const),
    ['/etc/tmpfiles.d/udrbd.conf', placed('tmpfiles.d/udrbd.conf')],
    ['/etc/udev/rules.d/66-udrbd.rules', placed('udev/66-udrbd.rules')],
    ['/etc/needrestart/restart.d/drbdd.service', placed('needrestart/drbdd.service')],
    [SHIM, placed('drbd-service-shim.sh')],
  ]);
}

function installUnits({
  root = '/',
  remove = false,
}: {
  readonly root?: string;
  readonly remove?: boolean;
}): void {
  const isLive = root === '/' && fs.existsSync('/run/systemd/system');
  const isOurs = (file: string): boolean => readIfThere(file)?.includes(MARK) === true;
  const files = [...systemFiles()].map(([place, text]) => ({ place, file: path.join(root, place), text }));
  if (remove && isLive && isOurs('/etc/systemd/system/drbdd.service'))
    run('systemctl', 'disable', 'drbdd.service');
  for (const { place, file, text } of files) {
    if (remove && isOurs(file)) removeFiles(file);
    // That of drbd-utils belongs to its package.
    const isTheirs = place === SHIM && fs.existsSync(file) && !isOurs(file);
    if (!remove && !isTheirs) putFile(file, text, text.startsWith('#!') ? 0o755 : 0o644);
  }
  if (!isLive) return;
  run('systemctl', 'daemon-reload');
  if (isInstalled('udevadm') && fs.existsSync('/run/udev/control')) run('udevadm', 'control', '--reload');
  if (!remove) run('systemctl', 'enable', 'drbdd.service');
}

export const unitsCommand = (): Command =>
  new Command('install-units')
    .description(
      'after an installation by npm or from the tar archive: put the systemd units in place, so that resources start at boot',
    )
    .option('--root <folder>', 'write below this folder, and do not tell systemd')
    .option('--remove', 'delete them again')
    .action(installUnits);

/** The kernel numbers disks in the order in which it finds them, so after a boot /dev/sdb may be another one. udev's links stay. */
import fs from 'node:fs';
import path from 'node:path';

const KERNEL_NAME = /^\/dev\/((sd|vd|xvd|hd)[a-z]+\d*|(nvme\d+n|mmcblk)\d+(p\d+)?|dm-\d+)$/;
/** The best first. The links that are named after a disk's contents go when it is wiped. */
const PREFERRED = [/^by-id\/(wwn-|nvme-eui\.|dm-name-)/, /^by-id\/(?!lvm-pv-uuid-)/, /^by-partuuid\//];
/** What drbd.conf takes without escapes. */
const USABLE = /^[\w/.:+@=,-]{1,127}$/;

function linksTo(name: string, folder: string): string[] {
  const links = fs.globSync('by-{id,partuuid}/*', { cwd: folder }).toSorted();
  return links.filter((link) => {
    try {
      return path.basename(fs.readlinkSync(path.join(folder, link))) === name;
    } catch {
      return false;
    }
  });
}

/** A name of this machine's `disk` that outlasts a boot; undefined if `disk` is one already, or has none. */
export function stableName(disk: string | undefined, folder = '/dev/disk'): string | undefined {
  if (disk === undefined || !KERNEL_NAME.test(disk)) return undefined;
  const links = linksTo(path.basename(disk), folder);
  return PREFERRED.flatMap((kind) => links.filter((link) => kind.test(link)))
    .map((link) => path.join(folder, link))
    .find((link) => USABLE.test(link));
}

/** The text of a resource file with another name for the disk of `node`. Unchanged if an edit has moved that statement. */
export function withDiskNamed(text: string, node: string, from: string, to: string): string {
  const statement = new RegExp(
    `^(\\s*on "?${RegExp.escape(node)}"? {[^{}]*?^\\s*disk )"?${RegExp.escape(from)}"?;`,
    'm',
  );
  return text.replace(statement, (_, before: string) => `${before}"${to}";`);
}

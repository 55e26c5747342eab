/**
 * The folder below the mount. While the file system is not mounted, an application must find there neither the files from
 * before the set-up nor a place to write: no peer would get its writes, and the next mount would hide them.
 */
import fs from 'node:fs';
import { votesFolderOf } from '../../host-files/votes/vote-files';
import { programDirectory } from '../../lab/lab-host';
import { say } from '../../program/write-line';
import { mountsBelow } from '../../system/mount-table';
import { besides, type Cluster } from '../cluster';
import { installedFile } from '../read-cluster';
import { type Action, actionIf } from './action';
import { ask, run } from '../../command/programs';
import { SetupError } from '../../command/setup-error';
import { putFile, readIfThere, removeFiles } from './put-file';
import { claim } from '../claim/claim';

/** What was done to the folder, for the first mkfs and for `udrbd remove`. */
interface Protection {
  readonly folder: string;
  /** The folder's own, from before. */
  readonly mode: number;
  /** Where its files are now. */
  readonly aside: string | undefined;
}

const recordFile = (name: string): string => besides(installedFile(name), '.mount-point');
const recordOf = (name: string): Protection | undefined =>
  JSON.parse(readIfThere(recordFile(name))?.toString() ?? 'null') ?? undefined;
const realFolder = (mount: string): string => (fs.existsSync(mount) ? fs.realpathSync(mount) : mount);

/** The command sees the bare folder, even if the file system is mounted there, or a manager mounts it meanwhile. */
const onBare = (folder: string, ...command: readonly string[]): [string, ...string[]] => [
  ...(['unshare', '--mount', 'sh', '-c'] as const),
  'while mountpoint -q "$0"; do umount -l "$0" || exit; done; exec "$@"',
  folder,
  ...command,
];
const entriesOf = (folder: string): string[] => ['find', folder, '-mindepth', '1', '-maxdepth', '1'];
const moveEntries = (from: string, to: string): string[] =>
  [...entriesOf(from), '-exec', 'mv', '--backup=numbered', '-t', to, '{}', '+'] as const;

const hasFiles = (folder: string): boolean =>
  Boolean(ask(...onBare(folder, ...entriesOf(folder), '-print', '-quit')));
const modeOf = (folder: string): number =>
  parseInt(ask(...onBare(folder, 'stat', '-c', '%a', folder)) ?? '755', 8);
const isImmutable = (folder: string): boolean =>
  /^\S*i/.test(ask(...onBare(folder, 'lsattr', '-d', folder)) ?? '');
const isClosed = (folder: string): boolean => isImmutable(folder) || (modeOf(folder) & 0o222) === 0;

/** Undefined if the folder can be emptied. */
export function whyUnprotected({ name, mount }: Cluster): string | undefined {
  if (mount === undefined || process.geteuid?.() !== 0) return undefined;
  const folder = realFolder(mount);
  const needed = [installedFile(name), votesFolderOf(process.env), programDirectory(), process.execPath];
  const isMounted = ask('mountpoint', '-q', folder) !== undefined;
  const [obstacle] = [
    ...needed.filter((file) => realFolder(file).startsWith(`${folder}/`)),
    ...(isMounted ? [] : mountsBelow(folder)),
  ];
  if (obstacle === undefined && ask('unshare', '--mount', 'true') !== undefined) return undefined;
  const reason = obstacle === undefined ? "'unshare --mount' fails" : `it holds ${obstacle}`;
  return `${mount} cannot be emptied and locked, because ${reason}. While ${name} is not mounted, what is written there is not replicated.`;
}

function asideOf(name: string, folder: string): string {
  const known = recordOf(name);
  if (known?.folder === folder && known.aside !== undefined) return known.aside;
  for (let number = 1; ; number++) {
    const aside = `${folder}.before-${name}${number === 1 ? '' : `.${number}`}`;
    if (fs.lstatSync(aside, { throwIfNoEntry: false }) === undefined) return aside;
  }
}

function open(folder: string, mode: number): void {
  if (isImmutable(folder)) run(...onBare(folder, 'chattr', '-i', folder));
  if (modeOf(folder) !== mode) run(...onBare(folder, 'chmod', mode.toString(8), folder));
}

function protect(name: string, folder: string): void {
  const former = recordOf(name);
  const aside = hasFiles(folder) ? asideOf(name, folder) : undefined;
  if (aside !== undefined) claim(name, { folder });
  const mode = former?.mode ?? modeOf(folder);
  putFile(
    recordFile(name),
    JSON.stringify({ folder, mode, aside: aside ?? former?.aside } satisfies Protection),
  );
  if (aside !== undefined) {
    open(folder, mode);
    run('install', '-d', '-m', '700', aside);
    run(...onBare(folder, ...moveEntries(folder, aside)));
    // Of the empty folder this copies only owner, mode and access lists.
    run(...onBare(folder, 'cp', '-aT', folder, aside));
  }
  say(1, `# make ${folder} immutable while nothing is mounted there`);
  if (ask(...onBare(folder, 'chattr', '+i', folder)) !== undefined) return;
  say(1, `Warning: 'chattr +i ${folder}' fails, so root can still write there while ${name} is not mounted.`);
  run(...onBare(folder, 'chmod', 'a-w', folder));
}

/** Makes the folder an ordinary one again. Its former files return only if no newer ones exist any more. */
export function releaseMountPoint(name: string, areDataGone: boolean): void {
  const { folder, mode, aside } = recordOf(name) ?? {};
  if (folder === undefined || mode === undefined) return;
  if (fs.existsSync(folder)) open(folder, mode);
  if (aside !== undefined && fs.existsSync(aside)) {
    if (areDataGone && fs.existsSync(folder)) {
      run(...onBare(folder, ...moveEntries(aside, folder)));
      run('rmdir', aside);
    } else say(1, `# the files that ${folder} had before ${name} was set up stay in ${aside}`);
  }
  removeFiles(recordFile(name));
}

export function mountPointActions(cluster: Cluster): Action[] {
  const { name, mount } = cluster;
  const [former, folder] = [recordOf(name)?.folder, mount && realFolder(mount)];
  const release = actionIf(former !== undefined && former !== folder, `make ${former} writable again`, () =>
    releaseMountPoint(name, false),
  );
  if (folder === undefined || process.geteuid?.() !== 0 || whyUnprotected(cluster) !== undefined)
    return release;
  const isFilled = hasFiles(folder);
  if (isFilled) claim(name, { folder, services: cluster.services });
  const move = isFilled ? `move the files in ${folder} to ${asideOf(name, folder)}, and ` : '';
  const text = `${move}forbid writes to ${folder} while ${name} is not mounted there`;
  return [...release, ...actionIf(isFilled || !isClosed(folder), text, () => protect(name, folder))];
}

/** The space that the first file system needs for its copy: of the files in the folder, and of those moved aside. */
export function bytesToCopy({ name, mount }: Cluster): number {
  if (mount === undefined) return 0;
  const folder = realFolder(mount);
  if (!fs.existsSync(folder) || ask('mountpoint', '-q', folder) !== undefined) return 0;
  // du fails if a running application deletes a file meanwhile, and still prints the total.
  const script = 'du -sxc --block-size=1 -- "$@" | tail -n 1';
  const bytes = parseInt(
    ask('sh', '-c', script, 'sh', folder, realFolder(formerFolder(name, mount).files)) ?? '',
  );
  if (Number.isNaN(bytes)) throw new SetupError(`cannot measure the files in ${folder}: try 'du -sx' there`);
  return bytes;
}

/** What the first file system is to be a copy of, and the mode of its root. */
export function formerFolder(name: string, mount: string): { readonly files: string; readonly mode: number } {
  const [record, folder] = [recordOf(name), realFolder(mount)];
  // Locked without a record: by a host that shares the folder, or before this node's configuration was lost.
  const aside = record === undefined && isClosed(folder) ? `${folder}.before-${name}` : record?.aside;
  const files = aside !== undefined && fs.existsSync(aside) ? aside : mount;
  return { files, mode: record?.mode ?? fs.statSync(files).mode & 0o7777 };
}

/** A release is this installation together with the Node that runs it, in one folder that needs nothing else but libc and libstdc++. */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { dropCleanPagesNow } from '../system/file-calls-now';

/** In a bundle __dirname is dist/. */
export const OWN_ROOT = path.resolve(__dirname, '..');
export const UNIT_TEMPLATE = 'packaging/systemd/drbdd.service';
export const releasesIn = (directory: string): string => path.join(directory, 'releases');

function filesBelow(folder: string): string[] {
  return fs.readdirSync(path.join(OWN_ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const name = `${folder}/${entry.name}`;
    if (name === 'dist/cache') return [];
    return entry.isDirectory() ? filesBelow(name) : [name];
  });
}
const ownFiles = (): string[] =>
  [...filesBelow('bin'), ...filesBelow('dist'), 'package.json', UNIT_TEMPLATE].sort();

/**
 * The file of libatomic that this process has loaded. Node needs it, and many nodes and containers have none. The image's
 * Node looks for it in its own folder, too (packaging/Containerfile).
 */
export const ownLibatomic = (): string | undefined =>
  /\/.*\/libatomic\.so[\d.]*$/m.exec(fs.readFileSync('/proc/self/maps', 'utf8'))?.[0];

/** Images of the same version number may differ, so the name depends on the contents. */
export function releaseName(): string {
  const hash = createHash('sha256').update(`${process.version} ${fs.statSync(process.execPath).size}`);
  for (const name of ownFiles())
    hash.update(`\0${name}\0`).update(fs.readFileSync(path.join(OWN_ROOT, name)));
  const { version } = JSON.parse(fs.readFileSync(`${OWN_ROOT}/package.json`, 'utf8')) as { version: string };
  return `${version}-${hash.digest('hex').slice(0, 12)}`;
}

/** Returns the files that it has made. */
export function copyRelease(target: string, without: readonly string[] = []): string[] {
  const copy = (source: string, name: string): string => {
    const file = path.join(target, name);
    fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o755 });
    fs.rmSync(file, { force: true });
    fs.copyFileSync(source, file);
    fs.chmodSync(file, fs.statSync(source).mode & 0o755);
    return file;
  };
  const names = ownFiles().filter((name) => !without.includes(name));
  const libatomic = ownLibatomic();
  return [
    ...names.map((name) => copy(path.join(OWN_ROOT, name), name)),
    copy(process.execPath, 'bin/node'),
    ...(libatomic === undefined ? [] : [copy(libatomic, 'bin/libatomic.so.1')]),
  ];
}

/** The folder appears whole or not at all, also across a power cut: the node starts from it at boot. */
export function placeRelease(folder: string): void {
  if (fs.existsSync(folder)) return;
  const draft = `${folder}.new`;
  fs.rmSync(draft, { recursive: true, force: true });
  const files = copyRelease(draft);
  for (const each of new Set([...files, ...files.map((file) => path.dirname(file))])) flush(each);
  fs.renameSync(draft, folder);
  flush(path.dirname(folder));
}

function flush(file: string): void {
  const fd = fs.openSync(file, 'r');
  try {
    fs.fsyncSync(fd);
    // Cached pages count against the memory limit of the pod that wrote them, also while the daemon uses them.
    dropCleanPagesNow(fd);
  } finally {
    fs.closeSync(fd);
  }
}

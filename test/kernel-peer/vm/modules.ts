/** Kernel modules and the order in which they load, from their own `.modinfo` strings. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';

const MODULE_FILE = /\.ko(\.xz)?$/;

const canonical = (name: string): string => name.replaceAll('-', '_');

export function readModule(file: string): Buffer {
  return file.endsWith('.xz')
    ? execFileSync('xz', ['-dc', file], { maxBuffer: 2 ** 28 })
    : fs.readFileSync(file);
}

export function moduleInfo(module: Buffer, key: string): string {
  const at = module.indexOf(`\0${key}=`);
  return at < 0 ? '' : module.toString('latin1', at + key.length + 2, module.indexOf(0, at + 1));
}

/**
 * The wanted modules by name, each after those that it needs. Later folders override earlier ones. A wanted module
 * without a file is taken to be built into the kernel.
 */
export function inLoadOrder(
  folders: readonly string[],
  wanted: readonly string[],
): ReadonlyMap<string, Buffer> {
  const files = new Map<string, string>();
  for (const folder of folders)
    for (const file of fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }))
      if (MODULE_FILE.test(file))
        files.set(canonical(path.basename(file).replace(MODULE_FILE, '')), path.join(folder, file));
  const ordered = new Map<string, Buffer>();
  const add = (name: string): void => {
    const file = files.get(name);
    if (file === undefined || ordered.has(name)) return;
    const module = readModule(file);
    for (const needed of moduleInfo(module, 'depends').split(',')) add(canonical(needed));
    ordered.set(name, module);
  };
  for (const name of wanted) add(canonical(name));
  return ordered;
}

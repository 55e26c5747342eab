/** Images, loop devices and file systems for tests, and their removal in the reverse order. */
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { until } from './until';

const hasLoops = process.getuid?.() === 0 && spawnSync('losetup', ['-f']).status === 0;
if (!hasLoops) process.stderr.write('SKIPPED: tests on loop devices: not root, or no loop devices\n');
/** `test`, or `test.skip` without root and loop devices. */
export const asRoot = hasLoops ? test : test.skip;

export const run = (program: string, ...words: readonly string[]): string =>
  execFileSync(program, words, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] }).trim();

export class Storage {
  private readonly undo: (() => unknown)[] = [];
  private readonly frozen = new Set<string>();
  private images = 0;

  folder(parent = os.tmpdir()): string {
    const folder = fs.mkdtempSync(path.join(parent, 'udrbd-storage-'));
    this.undo.push(() => fs.rmSync(folder, { recursive: true }));
    return folder;
  }
  /** A sparse file. */
  image(size: number, folder = this.folder()): string {
    const file = path.join(folder, `image-${this.images++}`);
    fs.writeFileSync(file, '', { mode: 0o600 });
    fs.truncateSync(file, size);
    return file;
  }
  loop(image: string, sectorSize = 512): string {
    const device = run('losetup', '-f', '--show', '--sector-size', String(sectorSize), image);
    this.undo.push(() => run('losetup', '-d', device));
    return device;
  }
  /** Makes ext4 on the device, and returns where it is mounted. */
  ext4(device: string): string {
    run('mkfs.ext4', '-q', '-b', '4096', device);
    return this.mount(device);
  }
  tmpfs(size: number): string {
    return this.mount('-t', 'tmpfs', '-o', `size=${size}`, 'pool');
  }
  mount(...words: readonly string[]): string {
    const point = this.folder();
    run('mount', ...words, point);
    // A loop device lets go of its image a moment after it was detached.
    const isGone = (): boolean =>
      spawnSync('mountpoint', ['-q', point]).status !== 0 || spawnSync('umount', [point]).status === 0;
    this.undo.push(() => until(`${point} is unmounted`, isGone));
    return point;
  }
  /** Writes to files there hang until `thaw`. */
  freeze(point: string): void {
    run('fsfreeze', '-f', point);
    this.frozen.add(point);
  }
  thaw(): void {
    for (const point of this.frozen) run('fsfreeze', '-u', point);
    this.frozen.clear();
  }
  /** `step` is done by `clear`, before what was made earlier is removed. */
  afterwards(step: () => unknown): void {
    this.undo.push(step);
  }
  async clear(): Promise<void> {
    this.thaw();
    const failures: unknown[] = [];
    for (const step of this.undo.splice(0).reverse())
      await Promise.resolve()
        .then(step)
        .catch((error: unknown) => failures.push(error));
    if (failures.length > 0) throw failures[0];
  }
}

/** For tests of backups on real daemons: two hosts, a resource of two volumes, and an empty folder. alpha is Primary. */
import fs from 'node:fs';
import path from 'node:path';
import { Running } from '../running';
import { Storage } from '../storage';
import { QuickLab } from './quick-lab';

export const [BLOCK, MiB] = [4096, 1 << 20];
export const lab = new QuickLab({ hosts: 2, volumes: 2, size: 32 * MiB });
export const storage = new Storage();
export let folder = '';

/** A shell script on a host of the lab. */
export class Script extends Running {
  constructor(host: string, text: string) {
    const restic = { RESTIC_REPOSITORY: 'repository', RESTIC_PASSWORD: 'test', RESTIC_CACHE_DIR: 'cache' };
    const env = { ...lab.env(host), ...restic };
    super(['bash', '-o', 'pipefail', '-c', text], { cwd: folder, env });
  }
  async ends(status: number | null, text = /^/): Promise<string> {
    expect({ status: await this.status, output: this.output }).toEqual({
      status,
      output: expect.stringMatching(text),
    });
    return this.output;
  }
}
export const succeeds = (host: string, text: string, says?: RegExp): Promise<string> =>
  new Script(host, text).ends(0, says);
export const fails = (host: string, text: string, says: RegExp): Promise<string> =>
  new Script(host, text).ends(1, says);

export const image = (name: string): Buffer => fs.readFileSync(path.join(folder, name));

export async function fill(value: number, mebibytes: number): Promise<void> {
  const device = await lab.open('alpha');
  for (let at = 0; at < mebibytes; at++) await device.write(at * MiB, Buffer.alloc(MiB, value));
  await device.close();
}

beforeEach(() => void (folder = storage.folder()));
afterEach(() => storage.clear());
lab.serveEachTest();
